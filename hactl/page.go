package hactl

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"text/tabwriter"

	"pveha/hactl/cmdline"
)

// page is an answer for people, in 80 columns.
type page struct{ strings.Builder }

// say adds a paragraph.
func (p *page) say(format string, args ...any) { p.item("", fmt.Sprintf(format, args...)) }

func (p *page) item(mark, text string) {
	p.WriteString(cmdline.Fill(mark, strings.Repeat(" ", len(mark)), text, cmdline.Columns))
}

// list adds a title and its items, if there are any.
func (p *page) list(title string, items []string) { section(&p.Builder, title, items, cmdline.Columns) }

// section is the same for any width; 0 is unlimited.
func section(b *strings.Builder, title string, items []string, width int) {
	if len(items) > 0 {
		b.WriteString("\n" + title + "\n")
	}
	for _, text := range items {
		b.WriteString(cmdline.Fill("- ", "  ", text, cmp.Or(width, math.MaxInt)))
	}
}

// columns adds a table after an empty line. The first row has the titles; without another there is no table.
func (p *page) columns(rows [][]string) {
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

// columns returns the width of the terminal, or 0 if the output goes elsewhere.
func (q *Query) columns() int {
	if q.Stdio.Terminal == nil {
		return 0
	}
	columns, _ := q.Stdio.Terminal.Size()
	return cmp.Or(columns, cmdline.Columns)
}
