package repocheck_test

import (
	"path"
	"strings"
	"testing"
)

const (
	manualIndex = "docs/README.md"
	designIndex = "docs/design/README.md"
)

func TestIndexListsEveryPage(t *testing.T) {
	report(t, unlistedPages(repositoryFiles(t)))
}

// unlistedPages finds the pages below docs to which neither index has a link.
func unlistedPages(files []file) (findings []string) {
	listed := map[string]bool{manualIndex: true}
	for _, f := range files {
		if f.path != manualIndex && f.path != designIndex {
			continue
		}
		for _, m := range linkTarget.FindAllStringSubmatch(string(f.data), -1) {
			target, _, _ := strings.Cut(m[1], "#")
			listed[path.Join(path.Dir(f.path), target)] = true
		}
	}
	for _, f := range files {
		if strings.HasPrefix(f.path, "docs/") && path.Ext(f.path) == ".md" && !listed[f.path] {
			findings = append(findings, "no index has a link to "+f.path)
		}
	}
	return findings
}
