package httpfront

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"github.com/valyala/fasthttp"
)

// Pages returns a route for each file of a file system, such as an embed.FS. Each file is a Page at
// its path, and index.html is the page of its folder, as in / and /help/. The error names a file
// that cannot be read, or whose extension is unknown.
func Pages(files fs.FS) ([]Route, error) {
	var routes []Route
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		contentType := pageType(name)
		if contentType == "" {
			return fmt.Errorf("page %s: the content type of this extension is unknown", name)
		}
		body, err := fs.ReadFile(files, name)
		if err != nil {
			return fmt.Errorf("page: %w", err)
		}
		pattern := "/" + name
		if folder, ok := strings.CutSuffix(pattern, "/index.html"); ok {
			pattern = folder + "/"
		}
		routes = append(routes, Route{Method: fasthttp.MethodGet, Pattern: pattern, Handler: Page(contentType, body)})
		return nil
	})
	return routes, err
}

// pageType returns the content type of a file, or "" if its extension is unknown.
func pageType(name string) string { return pageTypes[name[strings.LastIndexByte(name, '.')+1:]] }

// pageTypes are the content types of the files of pages. The table of the operating system is not
// used: the same program would answer differently on different machines.
var pageTypes = map[string]string{
	"css":  typeCSS,
	"html": typeHTML,
	"ico":  "image/x-icon",
	"jpg":  "image/jpeg",
	"js":   typeJavaScript,
	"json": typeJSON,
	"png":  "image/png",
	"svg":  "image/svg+xml",
	"txt":  "text/plain; charset=utf-8",
	"webp": "image/webp",
}

// Page answers with a page, or another file, that never changes; body must not be changed
// afterwards. Clients cache it, and ask each time whether it is still valid.
//
// An HTML page may run the scripts and styles between its <script> and <style> tags, and those that
// it loads from this server with <script src> and <link>. It may send requests to this server only,
// and other pages cannot show it in a frame. Attributes such as onclick and style have no effect.
func Page(contentType string, body []byte) Handler {
	sum := sha256.Sum256(body)
	etag := `"` + base64.RawURLEncoding.EncodeToString(sum[:16]) + `"`
	policy := pagePolicy(body)
	return handlerSpec{answers: contentType, serve: func(_ *Server, rq *request) error {
		rq.ctx.Response.Header.Set(fasthttp.HeaderETag, etag)
		if matchesETag(joinedHeader(rq.ctx, fasthttp.HeaderIfNoneMatch), etag) {
			rq.ctx.SetStatusCode(fasthttp.StatusNotModified)
			rq.answerFile("", policy, nil)
			return nil
		}
		rq.answerFile(contentType, policy, body)
		return nil
	}}
}

// matchesETag reports whether an If-None-Match header has the tag or "*".
func matchesETag(header, etag string) bool {
	for tag := range strings.SplitSeq(header, ",") {
		tag = strings.TrimSpace(tag)
		if tag == "*" || strings.TrimPrefix(tag, "W/") == etag {
			return true
		}
	}
	return false
}

// pagePolicy searches pages with these expressions. If they miss a script or a style, the browser
// blocks it and says so.
var (
	inlineScript = regexp.MustCompile(`(?is)<script(\s(?:[^>"']|"[^"]*"|'[^']*')*)?>(.*?)</script`)
	inlineStyle  = regexp.MustCompile(`(?is)<style(\s(?:[^>"']|"[^"]*"|'[^']*')*)?>(.*?)</style`)
	hasSource    = regexp.MustCompile(`(?i)\ssrc\s*=`)
	hasLink      = regexp.MustCompile(`(?i)<link\s`)
)

// pagePolicy returns the Content-Security-Policy for a page.
func pagePolicy(page []byte) string {
	// Browsers replace CRLF and CR by LF before they compute a hash.
	page = bytes.ReplaceAll(bytes.ReplaceAll(page, []byte("\r\n"), []byte{'\n'}), []byte{'\r'}, []byte{'\n'})
	var scripts, styles []string
	sourced := false
	for _, m := range inlineScript.FindAllSubmatch(page, -1) {
		if hasSource.Match(m[1]) {
			sourced = true
			continue
		}
		scripts = append(scripts, hashSource(m[2]))
	}
	for _, m := range inlineStyle.FindAllSubmatch(page, -1) {
		styles = append(styles, hashSource(m[2]))
	}
	return "default-src 'none'" + sources("script-src", scripts, sourced) + sources("style-src", styles, hasLink.Match(page)) +
		"; connect-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}

// hashSource returns the source expression that allows one inline script or style.
func hashSource(text []byte) string {
	sum := sha256.Sum256(text)
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// sources returns one directive of a policy, or nothing if it allows nothing.
func sources(directive string, list []string, self bool) string {
	if self {
		list = append(list, "'self'")
	}
	if len(list) == 0 {
		return ""
	}
	return fmt.Sprintf("; %s %s", directive, strings.Join(list, " "))
}

//go:embed console/index.html console/*.css console/*.js
var consoleFS embed.FS

// consolePage is the page that browsers get at /.
var consolePage = consoleFile("index.html")

// consolePolicy lets the console load its own files and send requests to its own origin, and
// nothing else. No page may show it in a frame.
const consolePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; " +
	"img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// consoleRoutes returns a route for each file that the page loads. So no request's path is ever used as
// the path of a file.
func consoleRoutes() []route {
	var routes []route
	files, _ := consoleFS.ReadDir("console") // it is embedded
	for _, f := range files {
		contentType, body := pageType(f.Name()), consoleFile(f.Name())
		if contentType == typeHTML {
			continue
		}
		handle := func(rq *request) error {
			rq.answerFile(contentType, consolePolicy, body)
			return nil
		}
		routes = append(routes, route{
			method: fasthttp.MethodGet, pattern: "/console/" + f.Name(), handle: handle, answers: contentType, public: true,
		})
	}
	return routes
}

// consoleFile returns an embedded file, which always exists.
func consoleFile(name string) []byte {
	body, err := consoleFS.ReadFile("console/" + name)
	if err != nil {
		panic(err)
	}
	return body
}

// answerFile answers with a file and its Content-Security-Policy.
func (rq *request) answerFile(contentType, policy string, body []byte) {
	h := &rq.ctx.Response.Header
	h.SetContentType(contentType)
	h.Set(fasthttp.HeaderCacheControl, cacheRevalidate)
	h.Set(headerCSP, policy)
	h.Set(headerReferrer, "no-referrer")
	rq.ctx.Response.SetBodyRaw(body)
}
