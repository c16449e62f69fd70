package cmdline

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strings"
	"sync"
	"text/tabwriter"
	"unicode/utf8"
)

// Page is an answer for display, in 80 columns.
type Page struct{ strings.Builder }

// Say adds a paragraph.
func (p *Page) Say(format string, args ...any) { p.Item("", fmt.Sprintf(format, args...)) }

// Item adds a paragraph that is indented behind a mark.
func (p *Page) Item(mark, text string) {
	p.WriteString(Fill(mark, strings.Repeat(" ", len(mark)), text, Columns))
}

// List adds a title and its items, if there are any.
func (p *Page) List(title string, items []string) { Section(&p.Builder, title, items, Columns) }

// Section is the same for any width; 0 is unlimited.
func Section(b *strings.Builder, title string, items []string, width int) {
	if len(items) > 0 {
		b.WriteString("\n" + title + "\n")
	}
	for _, text := range items {
		b.WriteString(Fill("- ", "  ", text, cmp.Or(width, math.MaxInt)))
	}
}

// Columns adds a table after an empty line. The first row has the titles; without another there is no table.
func (p *Page) Columns(rows [][]string) {
	if len(rows) < 2 {
		return
	}
	p.WriteString("\n")
	w := tabwriter.NewWriter(p, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		_, _ = fmt.Fprintln(w, strings.Join(row, "\t"))
	}
	_ = w.Flush() // a builder does not fail
}

// MaxListed is how many services a list for display names.
const MaxListed = 20

// Columns is the width of text for display.
const Columns = 80

// unbroken is a word. A short command in quotes counts as one, so that it can be copied.
// It is compiled at its first use, as every start of a guest runs this program.
var unbroken = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`'[a-z][a-z-]+ [^'\n]{1,50}'\S*|\S+`) })

// Fill returns text as lines of at most width characters, each with its line feed. first begins the
// first line, and next the others. Only a word that is too long for a line sticks out.
func Fill(first, next, text string, width int) string {
	var b strings.Builder
	b.WriteString(first)
	used := utf8.RuneCountInString(first)
	for i, word := range unbroken().FindAllString(text, -1) {
		length := utf8.RuneCountInString(word)
		switch {
		case i == 0:
		case used+1+length > width:
			b.WriteString("\n" + next)
			used = len(next)
		default:
			b.WriteByte(' ')
			used++
		}
		b.WriteString(word)
		used += length
	}
	return b.String() + "\n"
}
