package manual_test

import (
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/web/manual"
)

var (
	reference = regexp.MustCompile(`<(?:a href|img src)="([^"]*)"`)
	// helpPage finds the strings in a script that name a Markdown file.
	helpPage = regexp.MustCompile("['\"`]([^'\"`\\s]*\\.md)(?:#([^'\"`]*))?['\"`]")
)

func buildManual(t *testing.T) manual.Files {
	files, err := manual.Build(os.DirFS("../../docs"))
	require.NoError(t, err)
	return files
}

func assertExists(t *testing.T, files manual.Files, from, file, anchor string) {
	t.Helper()
	content, exists := files[file]
	hasAnchor := anchor == "" || strings.Contains(string(content), ` id="`+anchor+`"`)
	assert.True(t, exists && hasAnchor, "%s refers to %s#%s, which does not exist", from, file, anchor)
}

func TestEveryLinkOfTheManualWorks(t *testing.T) {
	files := buildManual(t)
	require.Contains(t, files, "README.html")
	for name, content := range files {
		for _, match := range reference.FindAllStringSubmatch(string(content), -1) {
			switch file, anchor, _ := strings.Cut(match[1], "#"); {
			case strings.Contains(file, "://"):
			case file == "":
				assertExists(t, files, name, name, anchor)
			default:
				assertExists(t, files, name, path.Join(path.Dir(name), file), anchor)
			}
		}
	}
}

func TestEveryPageThatThePanelsNameExists(t *testing.T) {
	files := buildManual(t)
	scripts, err := filepath.Glob("../ui/*.js")
	require.NoError(t, err)
	var named []string
	for _, script := range scripts {
		source, err := os.ReadFile(script)
		require.NoError(t, err)
		for _, match := range helpPage.FindAllStringSubmatch(string(source), -1) {
			named = append(named, match[1])
			assertExists(t, files, script, manual.HTMLName(match[1]), match[2])
		}
	}
	require.Contains(t, named, "tasks/troubleshooting.md", "the search finds the page of the confirmation")
}

// goldmark leaves out what looks like a tag, such as a placeholder <node> that is not written as code.
func TestNoTextOfTheManualIsLost(t *testing.T) {
	omitted := regexp.MustCompile(`.+<!-- raw HTML omitted -->.*`) // a comment has a line of its own
	for name, content := range buildManual(t) {
		assert.Empty(t, omitted.FindAllString(string(content), -1), name)
	}
}

func TestBuild(t *testing.T) {
	docs := fstest.MapFS{
		"tasks/a.md": {Data: []byte("# Use `--stop` & wait\n\n## Again\n\n## Again\n\n" +
			"[B](../b.md#top), [*tests*](../development/t.md), [map](../../MAP.md), [site](https://example.org/x.md)\n\n" +
			"![A picture](../shown.png)\n\n<script>alert(1)</script>\n\n| Key |\n|---|\n| `<node>` |\n")},
		"b.md":             {Data: []byte("# Top\n")},
		"development/t.md": {Data: []byte("# Tests\n")},
		"shown.png":        {Data: []byte("image")},
		"unused.png":       {Data: []byte("image")},
	}
	files, err := manual.Build(docs)
	require.NoError(t, err)
	require.Equal(t, []string{"b.html", "shown.png", "tasks/a.html"}, slices.Sorted(maps.Keys(files)))

	page := string(files["tasks/a.html"])
	for subject, want := range map[string]string{
		"title":                 `<title>Use --stop &amp; wait - pve-ha-go</title>`,
		"anchor":                `<h1 id="use---stop--wait">`,
		"repeated heading":      `<h2 id="again-1">`,
		"link":                  `<a href="../b.html#top">B</a>`,
		"link to the contents":  `<a href="../README.html">`,
		"page for developers":   `, <em>tests</em> (docs/development/t.md in the source code),`,
		"file outside the docs": `, map (MAP.md in the source code),`,
		"external link":         `<a href="https://example.org/x.md">`,
		"table":                 `<td><code>&lt;node&gt;</code></td>`,
	} {
		t.Run(subject, func(t *testing.T) { require.Contains(t, page, want) })
	}
	require.NotContains(t, page, "<script>")

	t.Run("missing image", func(t *testing.T) {
		delete(docs, "shown.png")
		_, err := manual.Build(docs)
		require.ErrorContains(t, err, "tasks/a.md: open shown.png")
	})
}
