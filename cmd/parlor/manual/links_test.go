// These tests compare the pages of the manual with each other and with the source code. They only read
// files. The tests that run the code of the manual are in cmd/parlor/e2e.
package manual_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// root is the top level of the repository.
var root = os.DirFS("../../..")

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	codeSpan  = regexp.MustCompile("`[^`\n]*`")
	heading   = regexp.MustCompile(`(?m)^#+ (.*)$`)
	// link matches the target of a link, of a link's definition, and of a picture in HTML.
	link = regexp.MustCompile(`(?m)(?:\]\(|^\[[^]]+\]: |<img src=")([^)"\s]+)`)
	// notInAnchor matches what GitHub leaves out when it makes an anchor of a heading.
	notInAnchor = regexp.MustCompile(`[^\pL\pN _-]`)
)

// TestLinks checks that the files and headings exist to which the pages link.
func TestLinks(t *testing.T) {
	checked := 0
	for _, page := range pages(t) {
		for _, found := range link.FindAllStringSubmatch(codeSpan.ReplaceAllString(prose(t, page), ""), -1) {
			if strings.Contains(found[1], ":") {
				continue // it leads to another site
			}
			checked++
			target, anchor, _ := strings.Cut(found[1], "#")
			if target == "" {
				target = path.Base(page)
			}
			target = path.Join(path.Dir(page), target)
			info, err := fs.Stat(root, target)
			if err != nil {
				t.Errorf("%s links to %s: %v", page, found[1], err)
				continue
			}
			if info.IsDir() {
				target = path.Join(target, "README.md")
			}
			if anchor != "" && !slices.Contains(anchors(t, target), anchor) {
				t.Errorf("%s links to %s, and %s has no such heading", page, found[1], target)
			}
		}
	}
	if checked == 0 {
		t.Error("the pages have no links")
	}
}

// pages returns all pages of the manual. It does not ask git, so that it also works in an archive of the source.
func pages(t *testing.T) (names []string) {
	t.Helper()
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && !mayHavePages(name):
			return fs.SkipDir
		case path.Ext(name) == ".md":
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// mayHavePages reports whether a folder is part of the source, and was not built or installed.
func mayHavePages(folder string) bool {
	top, _, _ := strings.Cut(folder, "/")
	return path.Base(folder) != "node_modules" &&
		slices.Contains([]string{".", ".github", "actors", "cluster", "cmd", "examples", "httpfront", "persistence"}, top)
}

// anchors returns the anchors that GitHub gives the headings of a page.
func anchors(t *testing.T, page string) (all []string) {
	t.Helper()
	seen := map[string]int{}
	for _, found := range heading.FindAllStringSubmatch(prose(t, page), -1) {
		anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(found[1]), ""), " ", "-")
		if seen[anchor]++; seen[anchor] > 1 {
			anchor += "-" + strconv.Itoa(seen[anchor]-1)
		}
		all = append(all, anchor)
	}
	return all
}

// prose returns a page without its blocks of code.
func prose(t *testing.T, page string) string {
	t.Helper()
	return codeBlock.ReplaceAllString(read(t, page), "")
}

// read returns a file of the repository.
func read(t *testing.T, name string) string {
	t.Helper()
	text, err := fs.ReadFile(root, name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
