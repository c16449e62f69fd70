package subcmd

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"text/tabwriter"

	"pveha/hactl/cmdline"
)

// Page is an answer for people, in 80 columns.
type Page struct{ strings.Builder }

// Say adds a paragraph.
func (p *Page) Say(format string, args ...any) { p.Item("", fmt.Sprintf(format, args...)) }

// Item adds a paragraph that is indented behind a mark.
func (p *Page) Item(mark, text string) {
	p.WriteString(cmdline.Fill(mark, strings.Repeat(" ", len(mark)), text, cmdline.Columns))
}

// List adds a title and its items, if there are any.
func (p *Page) List(title string, items []string) { Section(&p.Builder, title, items, cmdline.Columns) }

// Section is the same for any width; 0 is unlimited.
func Section(b *strings.Builder, title string, items []string, width int) {
	if len(items) > 0 {
		b.WriteString("\n" + title + "\n")
	}
	for _, text := range items {
		b.WriteString(cmdline.Fill("- ", "  ", text, cmp.Or(width, math.MaxInt)))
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

// Columns returns the width of the terminal, or 0 if the output goes elsewhere.
func (q *Query) Columns() int {
	if q.Stdio.Terminal == nil {
		return 0
	}
	columns, _ := q.Stdio.Terminal.Size()
	return cmp.Or(columns, cmdline.Columns)
}

// MaxListed is how many services a list for people names.
const MaxListed = 20
