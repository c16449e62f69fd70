// Package manual turns the Markdown files of the user's manual into the HTML pages that pve-ha-go-web installs.
// The pages need no network, because many clusters have none.
package manual

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// developerDir has the pages that are not installed.
const developerDir = "development"

// Files holds the content of each file by its path.
type Files map[string][]byte

// Build converts the pages of docs, and adds the images that they show.
func Build(docs fs.FS) (Files, error) {
	files := Files{}
	err := fs.WalkDir(docs, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !isPage(name) {
			return err
		}
		if err := files.addPage(docs, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	})
	return files, err
}

func (f Files) addPage(docs fs.FS, name string) error {
	source, err := fs.ReadFile(docs, name)
	if err != nil {
		return err
	}
	p := parsePage(name, source)
	if f[HTMLName(name)], err = p.render(); err != nil {
		return err
	}
	for _, image := range p.images {
		if f[image], err = fs.ReadFile(docs, image); err != nil {
			return err
		}
	}
	return nil
}

// Write stores the files below a directory.
func (f Files) Write(dir string) error {
	var problems []error
	for name, content := range f {
		target := filepath.Join(dir, name)
		problems = append(problems, os.MkdirAll(filepath.Dir(target), 0o755), os.WriteFile(target, content, 0o644))
	}
	return errors.Join(problems...)
}

// HTMLName returns the name of the page that is built from a Markdown file.
func HTMLName(name string) string { return strings.TrimSuffix(name, ".md") + ".html" }

// isPage reports whether a path relative to docs is a page of the user's manual.
func isPage(name string) bool {
	top, _, _ := strings.Cut(name, "/")
	return path.Ext(name) == ".md" && top != developerDir && top != ".."
}
