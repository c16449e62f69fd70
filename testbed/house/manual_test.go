package house_test

import (
	"fmt"
	"go/scanner"
	"go/token"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl"
	"pveha/internal/version"
)

const (
	manualIndex = "docs/README.md"
	// The one section of the manual that may name our releases. It ends with the next heading.
	upgradePage, upgradeHeading = "docs/tasks/upgrade.md", "### Older releases"
)

func TestIndexListsEveryPage(t *testing.T) {
	report(t, unlistedPages(repositoryFiles(t)))
}

// The manual and the messages describe the product as it is. Only the changelog and the
// section on upgrading tell its releases apart.
func TestReleaseNumbersStandInOnePlace(t *testing.T) {
	changelog, err := os.ReadFile(root + "/packaging/changelog")
	require.NoError(t, err)
	files := append(repositoryFiles(t), file{"ha-manager.1", []byte(hactl.ManPage())})
	report(t, namedReleases(files, string(changelog)))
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

// releaseNumbers matches the releases of a changelog: in full, or by two parts behind a word
// that sets them apart from a measured figure such as 0.18 s.
func releaseNumbers(changelog string) *regexp.Regexp {
	short := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^pve-ha-go \((\d+\.\d+)\.`).FindAllStringSubmatch(changelog, -1) {
		short[regexp.QuoteMeta(m[1])] = true
	}
	number := "(?:" + strings.Join(slices.Sorted(maps.Keys(short)), "|") + ")"
	words := `(?:releases?|version|pve-ha-go|before|since|from|than|(?:daemons|programs|master|lrm|one) of)`
	return regexp.MustCompile(`(?im)(?:^|[^\d.])(` + number + `\.\d+)\b|\b` + words + `\s+(` + number + `(?:\.\d+)?)(?:[^\d ]|$| [^\d%]\S| a )`)
}

// namedReleases finds our release numbers in documents, manual pages and the texts of programs.
func namedReleases(files []file, changelog string) (findings []string) {
	numbers := releaseNumbers(changelog)
	for _, f := range files {
		for _, m := range numbers.FindAllStringSubmatch(readByUsers(f), -1) {
			findings = append(findings, fmt.Sprintf("%s names release %s: that belongs in %s", f.path, m[1]+m[2], upgradePage))
		}
	}
	return findings
}

// readByUsers returns what users read of a file, without the places that may name a release.
func readByUsers(f file) string {
	text := string(f.data)
	switch ext := path.Ext(f.path); {
	case strings.Contains(f.path, "testdata/") || strings.HasSuffix(f.path, "_test.go") || path.Dir(f.path) == "internal/version":
		return ""
	case f.path == upgradePage:
		before, section, _ := strings.Cut(text, "\n"+upgradeHeading+"\n")
		_, after, _ := strings.Cut(section, "\n#")
		return before + after
	case f.path == "README.md":
		return strings.Replace(text, "**Status:** "+version.Number, "", 1)
	case ext == ".go":
		return strings.Join(stringsOf(f), "\n")
	case ext == ".1" || ext == ".8":
		return strings.ReplaceAll(regexp.MustCompile(`(?m)^\.TH .*`).ReplaceAllString(text, ""), `\-`, "-")
	case slices.Contains([]string{".md", ".service", ".timer", ".html"}, ext) || strings.HasPrefix(f.path, "packaging/monitoring/"):
		return text
	}
	return ""
}

// stringsOf returns the string literals of a source file.
func stringsOf(f file) (all []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile(f.path, -1, len(f.data)), f.data, nil, 0)
	for {
		_, kind, literal := s.Scan()
		if kind == token.EOF {
			return all
		}
		if kind == token.STRING {
			text, _ := strconv.Unquote(literal) // the compiler reports a wrong one
			all = append(all, text)
		}
	}
}

func TestCheckManual(t *testing.T) {
	index := file{manualIndex, []byte("[a](tasks/a.md#b)")}
	require.Empty(t, unlistedPages([]file{index, {"docs/tasks/a.md", nil}, {"docs/a.png", nil}, {"crm/README.md", nil}}))
	requireFinding(t, "docs/README.md has no link to docs/reference/a.md", unlistedPages([]file{index, {"docs/reference/a.md", nil}}))

	const changelog = "pve-ha-go (0.17.0) stable\n\npve-ha-go (0.9.0) stable\n"
	for _, c := range []struct{ path, text, release string }{
		{"docs/a.md", "An upgrade of 0.9.0.", "0.9.0"},
		{"docs/a.md", "Releases before\n0.17 do not.", "0.17"},
		{"docs/a.md", "The daemons of 0.9.", "0.9"},
		{"docs/a.md", "It takes 0.17 s, or from 0.9 s on; less than 0.9 % of 10.9.0 and pve-manager 9.0.9", ""},
		{"packaging/man/a.8", `pve\-ha\-go 0.17 or later`, "0.17"},
		{"crm/a.go", `package a; var a = "pve-ha-go 0.9.0"`, "0.9.0"},
		{"crm/a.go", "package a // before 0.17", ""},
		{"README.md", "**Status:** " + version.Number + ", unlike release 0.9", "0.9"},
		{upgradePage, "# Upgrade\n" + upgradeHeading + "\nBefore 0.17,\n## Next\n", ""},
		{upgradePage, "# Upgrade\n" + upgradeHeading + "\n\n## Next\nBefore 0.17,", "0.17"},
	} {
		want := ""
		if c.release != "" {
			want = c.path + " names release " + c.release + ": that belongs in " + upgradePage
		}
		requireFinding(t, want, namedReleases([]file{{c.path, []byte(c.text)}}, changelog))
	}
}
