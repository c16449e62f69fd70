package repocheck_test

import (
	"path"
	"strings"
	"testing"
)

const manualIndex = "docs/README.md"

func TestIndexListsEveryPage(t *testing.T) {
	report(t, unlistedPages(repositoryFiles(t)))
}

// unlistedPages finds the pages below docs to which the index has no link.
func unlistedPages(files []file) (findings []string) {
	listed := map[string]bool{manualIndex: true}
	for _, f := range files {
		if f.path != manualIndex {
			continue
		}
		for _, m := range linkTarget.FindAllStringSubmatch(string(f.data), -1) {
			target, _, _ := strings.Cut(m[1], "#")
			listed[path.Join("docs", target)] = true
		}
	}
	for _, f := range files {
		if strings.HasPrefix(f.path, "docs/") && path.Ext(f.path) == ".md" && !listed[f.path] {
			findings = append(findings, manualIndex+" has no link to "+f.path)
		}
	}
	return findings
}
