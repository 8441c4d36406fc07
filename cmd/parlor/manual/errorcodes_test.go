package manual_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// errorsPage has the table of error codes.
const errorsPage = "httpfront/errors.md"

// errorRow matches the code and the status in a row of that table.
var errorRow = regexp.MustCompile("(?m)^\\| `(\\w+)` \\| (\\d{3}) \\|")

// answer is an error code with its HTTP status.
type answer struct {
	code   string
	status int
}

func (a answer) String() string { return fmt.Sprintf("%d %s", a.status, a.code) }

// seenByClients lists the errors that clients do not get as the source has them. The value is the
// code that clients get, or empty if only other rooms get the error.
var seenByClients = map[answer]string{
	{"ahead", 409}:            "",
	{"not_followed", 404}:     "",
	{"too_many_streams", 507}: "",
	{"too_many_links", 507}:   "TOO_MANY_LINKS",
}

// TestTableOfErrorCodes checks that the table has exactly the codes and statuses of the source.
func TestTableOfErrorCodes(t *testing.T) {
	documented := map[answer]bool{}
	for _, row := range errorRow.FindAllStringSubmatch(read(t, errorsPage), -1) {
		status, _ := strconv.Atoi(row[2]) // it has three digits
		a := answer{row[1], status}
		if documented[a] {
			t.Errorf("%s has %v twice", errorsPage, a)
		}
		documented[a] = true
	}

	inSource := answersInSource(t)
	for a, code := range seenByClients {
		place, ok := inSource[a]
		if !ok {
			t.Errorf("seenByClients has %v, and the source does not", a)
		}
		delete(inSource, a)
		if code != "" {
			inSource[answer{code, a.status}] = place
		}
	}
	for a, place := range inSource {
		if !documented[a] {
			t.Errorf("%v: the server answers %v, and %s lacks it", place, a, errorsPage)
		}
	}
	for a := range documented {
		if _, ok := inSource[a]; !ok {
			t.Errorf("%s has %v, and the source does not", errorsPage, a)
		}
	}
}

// A maker is a function or type with which the source makes an error for clients. Its code and status
// are positions among the arguments or fields.
type maker struct {
	code, status int
	always       int // the status, if the maker has a fixed one
}

// makers has all makers, under the names of their package and themselves.
var makers = map[string]maker{
	"actors.Refuse":          {status: 0, code: 1},
	"actors.Refusal":         {status: 0, code: 1},
	"auth.refuse":            {code: 0, always: http.StatusUnauthorized},
	"auth.Error":             {code: 0, always: http.StatusUnauthorized},
	"durable.conflict":       {code: 1, always: http.StatusConflict},
	"durable.fail":           {status: 1, code: 2},
	"durable.Problem":        {status: 0, code: 1},
	"httpfront.refusal":      {status: 0, code: 1},
	"httpfront.tokenRefused": {code: 0, always: http.StatusUnauthorized},
}

// source is the code that answers clients, without its tests.
type source struct {
	t         *testing.T
	positions *token.FileSet
	constants map[string]string // values under package.Name; texts are without quotes
	answers   map[answer]token.Position
}

// answersInSource returns all errors that the source makes, each with one of its places.
func answersInSource(t *testing.T) map[answer]token.Position {
	s := source{t, token.NewFileSet(), map[string]string{}, map[answer]token.Position{}}
	for status := 400; status < 600; status++ {
		s.constants["http.Status"+strings.ReplaceAll(http.StatusText(status), " ", "")] = strconv.Itoa(status)
	}
	files := slices.Concat(s.parse("actors"), s.parse("httpfront"), s.parse("cmd/serve"))
	for _, file := range files {
		s.addConstants(file)
	}
	for _, file := range files {
		for _, decl := range file.Decls {
			s.addAnswers(file.Name.Name, decl)
		}
	}
	return s.answers
}

// parse returns the files in a folder and below it.
func (s source) parse(folder string) (files []*ast.File) {
	err := fs.WalkDir(root, folder, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(s.positions, name, read(s.t, name), parser.SkipObjectResolution)
		files = append(files, file)
		return err
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return files
}

// addConstants records the constants of a file whose values are literals.
func (s source) addConstants(file *ast.File) {
	for _, decl := range file.Decls {
		if decl, ok := decl.(*ast.GenDecl); ok && decl.Tok == token.CONST {
			for _, spec := range decl.Specs {
				spec := spec.(*ast.ValueSpec)
				for i, value := range spec.Values {
					s.constants[qualified(file.Name.Name, spec.Names[i])] = s.value(file.Name.Name, value)
				}
			}
		}
	}
}

// addAnswers records the errors that a declaration makes.
func (s source) addAnswers(pkg string, decl ast.Decl) {
	inMaker := false
	if f, ok := decl.(*ast.FuncDecl); ok {
		_, inMaker = makers[qualified(pkg, f.Name)]
	}
	for node := range ast.Preorder(decl) {
		code, status := codeAndStatus(pkg, node)
		if code == nil {
			continue
		}
		place, text := s.positions.Position(node.Pos()), s.value(pkg, code)
		if text == "" {
			// A field, such as no.Code, passes on an error that was made elsewhere. A variable may hide new codes.
			if name, ok := code.(*ast.Ident); ok && !inMaker {
				s.t.Errorf("%v: the code %s is not a constant; if it is a parameter, add its function to makers", place, name)
			}
			continue
		}
		number, err := strconv.Atoi(s.value(pkg, status))
		if err != nil {
			s.t.Errorf("%v: the status of %s is not a constant that this test knows", place, text)
		}
		s.answers[answer{text, number}] = place
	}
}

// codeAndStatus returns the expressions for the code and the status if the node makes an error.
func codeAndStatus(pkg string, node ast.Node) (code, status ast.Expr) {
	var name string
	var parts []ast.Expr
	switch node := node.(type) {
	case *ast.CallExpr:
		name, parts = qualified(pkg, node.Fun), node.Args
	case *ast.CompositeLit:
		name, parts = qualified(pkg, node.Type), node.Elts
	}
	if name == "durable.answerJSON" { // the code of an error with further fields is in a map
		return codeInMap(parts[2]), parts[1]
	}
	m, ok := makers[name]
	if !ok {
		return nil, nil
	}
	code, status = part(parts, m.code, "code", "reason"), part(parts, m.status, "status")
	if m.always != 0 {
		status = &ast.BasicLit{Kind: token.INT, Value: strconv.Itoa(m.always)}
	}
	return code, status
}

// part returns the field with one of these names, or else the argument or field at the position.
func part(parts []ast.Expr, position int, names ...string) ast.Expr {
	for i, p := range parts {
		field, named := p.(*ast.KeyValueExpr)
		switch {
		case named && slices.Contains(names, strings.ToLower(fmt.Sprint(field.Key))):
			return field.Value
		case !named && i == position:
			return p
		}
	}
	return nil
}

// codeInMap returns the value of the key "code" in a map literal, or in a map inside it.
func codeInMap(e ast.Expr) ast.Expr {
	for node := range ast.Preorder(e) {
		if entry, ok := node.(*ast.KeyValueExpr); ok {
			if key, ok := entry.Key.(*ast.BasicLit); ok && key.Value == `"code"` {
				return entry.Value
			}
		}
	}
	return nil
}

// value returns the value of a literal or a constant, and "" for other expressions.
func (s source) value(pkg string, e ast.Expr) string {
	if literal, ok := e.(*ast.BasicLit); ok {
		return strings.Trim(literal.Value, "\"`")
	}
	return s.constants[qualified(pkg, e)]
}

// qualified returns a name that is used in package pkg as package.Name, and "" for other expressions.
func qualified(pkg string, e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return pkg + "." + e.Name
	case *ast.SelectorExpr:
		if other, ok := e.X.(*ast.Ident); ok {
			return other.Name + "." + e.Sel.Name
		}
	}
	return ""
}
