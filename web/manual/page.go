package manual

import (
	"bytes"
	_ "embed" // for the layout
	"fmt"
	"html/template"
	"path"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

//go:embed page.html
var layoutText string

var (
	layout    = template.Must(template.New("page").Parse(layoutText))
	markdown  = goldmark.New(goldmark.WithExtensions(extension.Table))
	notInSlug = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// page is a Markdown file whose headings have anchors, and whose links lead to HTML pages.
type page struct {
	name   string
	source []byte
	tree   ast.Node
	title  string
	images []string       // relative to the root of the manual
	slugs  map[string]int // how often each anchor has been used
}

func parsePage(name string, source []byte) *page {
	p := &page{name: name, source: source, slugs: map[string]int{}}
	p.tree = markdown.Parser().Parse(text.NewReader(source))
	for _, node := range descendants(p.tree) {
		switch node := node.(type) {
		case *ast.Heading:
			p.addAnchor(node)
		case *ast.Link:
			p.redirect(node)
		case *ast.Image:
			p.images = append(p.images, path.Join(path.Dir(name), string(node.Destination)))
		}
	}
	return p
}

func descendants(node ast.Node) (all []ast.Node) {
	for child := node.FirstChild(); child != nil; child = child.NextSibling() {
		all = append(all, child)
		all = append(all, descendants(child)...)
	}
	return all
}

// addAnchor gives a heading the anchor that GitHub gives it, because the links in the Markdown files use those.
func (p *page) addAnchor(heading *ast.Heading) {
	var words strings.Builder
	for _, node := range descendants(heading) {
		if part, isText := node.(*ast.Text); isText {
			words.Write(part.Value(p.source))
		}
	}
	if p.title == "" {
		p.title = words.String()
	}
	slug := strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(words.String()), ""), " ", "-")
	anchor := slug
	if earlier := p.slugs[slug]; earlier > 0 {
		anchor = fmt.Sprintf("%s-%d", slug, earlier)
	}
	p.slugs[slug]++
	heading.SetAttributeString("id", []byte(anchor))
}

// redirect makes a link to a Markdown file lead to its HTML page.
func (p *page) redirect(link *ast.Link) {
	file, anchor, hasAnchor := strings.Cut(string(link.Destination), "#")
	if file == "" || strings.Contains(file, "://") {
		return
	}
	target := path.Join(path.Dir(p.name), file)
	if !isPage(target) {
		unlink(link, path.Join("docs", target))
		return
	}
	destination := HTMLName(file)
	if hasAnchor {
		destination += "#" + anchor
	}
	link.Destination = []byte(destination)
}

// unlink replaces a link by its text and the name of the file, which is not installed.
func unlink(link *ast.Link, file string) {
	parent := link.Parent()
	for link.HasChildren() {
		parent.InsertBefore(parent, link, link.FirstChild())
	}
	parent.ReplaceChild(parent, link, ast.NewString(fmt.Appendf(nil, " (%s in the source code)", file)))
}

func (p *page) render() ([]byte, error) {
	var body, out bytes.Buffer
	if err := markdown.Renderer().Render(&body, p.source, p.tree); err != nil {
		return nil, err
	}
	err := layout.Execute(&out, struct {
		Title, Contents string
		Body            template.HTML
	}{
		Title:    p.title,
		Contents: strings.Repeat("../", strings.Count(p.name, "/")) + "README.html",
		Body:     template.HTML(body.String()), // goldmark escapes the text, and leaves out raw HTML
	})
	return out.Bytes(), err
}
