package cmdline

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"pveha/internal/inert"
	"pveha/internal/perljson"
)

// frame has the characters with which a table is drawn.
type frame struct {
	bar                      string // left, right and between columns
	top, head, between, foot edge
	narrowHead               edge // head of a table with one column
}

// edge is a horizontal line: its left end, the line itself, the crossings with column
// lines, and its right end.
type edge struct{ left, stroke, cross, right string }

var asciiFrame = frame{
	bar: "|",
	top: edge{"+-", "-", "-+-", "-+"}, between: edge{"+-", "-", "-+-", "-+"}, foot: edge{"+-", "-", "-+-", "-+"},
	head: edge{"+=", "=", "=+=", "=+"},
	// The Perl command omits the corner.
	narrowHead: edge{"+=", "=", "", "="},
}

var boxFrame = frame{
	bar: "│",
	top: edge{"┌─", "─", "─┬─", "─┐"}, between: edge{"├─", "─", "─┼─", "─┤"}, foot: edge{"└─", "─", "─┴─", "─┘"},
	head: edge{"╞═", "═", "═╪═", "═╡"}, narrowHead: edge{"╞═", "═", "", "═╡"},
}

func (e edge) line(widths []int) string {
	cells := make([]string, len(widths))
	for i, width := range widths {
		cells[i] = strings.Repeat(e.stroke, width)
	}
	return e.left + strings.Join(cells, e.cross) + e.right
}

// Row is a row of a table by column name. Values have the types of package perljson.
type Row = map[string]any

// TableOptions say how a table is drawn.
type TableOptions struct {
	NoBorder, NoHeader bool
	Charset            Charset
	Width              int // terminal width in columns; 0: unlimited

	keep string // control characters that are not escaped
}

// Table draws rows, sorted by their first column.
func Table(columns []string, rows []Row, o TableOptions) string {
	slices.SortStableFunc(rows, func(a, b Row) int {
		return cmp.Compare(perljson.Text(a[columns[0]]), perljson.Text(b[columns[0]]))
	})
	cells := make([][][]string, len(rows)) // rows, columns, lines
	widths := make([]int, len(columns))
	for i, name := range columns {
		widths[i] = utf8.RuneCountInString(name)
	}
	for r, row := range rows {
		cells[r] = make([][]string, len(columns))
		for i, name := range columns {
			text := inert.Rule{Keep: o.keep}.Text(perljson.Text(row[name])) // here, so that the columns line up
			lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
			for _, line := range lines {
				widths[i] = max(widths[i], utf8.RuneCountInString(line))
			}
			cells[r][i] = lines
		}
	}
	p := tablePrinter{TableOptions: o, frame: asciiFrame, widths: widths}
	if o.Charset == charsetUTF8 {
		p.frame = boxFrame
	}
	p.draw(columns, cells)
	return p.out.String()
}

type tablePrinter struct {
	TableOptions
	frame  frame
	widths []int
	out    strings.Builder
}

func (p *tablePrinter) draw(columns []string, cells [][][]string) {
	p.rule(p.frame.top)
	separator := p.frame.between
	if !p.NoHeader {
		p.row(columns)
		separator = p.frame.head
		if len(columns) == 1 {
			separator = p.frame.narrowHead
		}
	}
	for r, row := range cells {
		if r > 0 || !p.NoHeader {
			p.rule(separator)
			separator = p.frame.between
		}
		height := 1
		for _, lines := range row {
			height = max(height, len(lines))
		}
		for line := range height {
			texts := make([]string, len(row))
			for i, lines := range row {
				if line < len(lines) {
					texts[i] = lines[line]
				}
			}
			p.row(texts)
		}
	}
	p.rule(p.frame.foot)
}

// rule draws a horizontal line, if the table has them.
func (p *tablePrinter) rule(e edge) {
	if !p.NoBorder {
		p.line(e.line(p.widths))
	}
}

func (p *tablePrinter) row(texts []string) {
	cells := make([]string, len(texts))
	for i, text := range texts {
		cells[i] = text + strings.Repeat(" ", p.widths[i]-utf8.RuneCountInString(text))
	}
	if p.NoBorder {
		// Nothing follows the last column, so it is not padded.
		cells[len(cells)-1] = texts[len(texts)-1]
		p.line(strings.Join(cells, " "))
		return
	}
	bar := p.frame.bar
	p.line(bar + " " + strings.Join(cells, " "+bar+" ") + " " + bar)
}

// line prints a line, cut to the width of the terminal.
func (p *tablePrinter) line(text string) {
	if runes := []rune(text); p.Width > 0 && len(runes) > p.Width {
		text = string(runes[:p.Width])
	}
	p.out.WriteString(p.Charset.encode(text) + "\n")
}

var errUnknownFormat = errors.New("internal error: unknown output format")

// PrintRows prints rows in the format selected by the options of a tabular command. The
// text format has the given columns, the others have all.
func (s Stdio) PrintRows(columns []string, rows []Row, p Params) error {
	if p.Flag("quiet") {
		return nil
	}
	list := make([]any, len(rows))
	for i := range rows {
		list[i] = rows[i]
	}
	var out string
	switch format := p.Get("output-format"); {
	case format == "json":
		out = string(perljson.Compact(list)) + "\n"
	case format == "json-pretty":
		out = string(perljson.Pretty(list))
	case format == "yaml":
		out = yamlText(list)
	case format == "text" || !p.Has("output-format"):
		if len(rows) > 0 {
			out = Table(columns, rows, s.TableOptions(p))
		}
	default:
		return errUnknownFormat
	}
	fmt.Fprint(s.Out, out)
	return nil
}

// TableOptions returns the table options for a call.
func (s Stdio) TableOptions(p Params) TableOptions {
	o := TableOptions{NoBorder: p.Flag("noborder"), NoHeader: p.Flag("noheader"), Charset: s.Charset(), keep: s.rule.Keep}
	if s.Terminal != nil {
		o.Width, _ = s.Terminal.Size()
	}
	return o
}
