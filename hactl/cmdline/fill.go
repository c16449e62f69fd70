package cmdline

import (
	"strings"
	"unicode/utf8"
)

// Columns is the width of text for people.
const Columns = 80

// Fill returns text as lines of at most width characters, each with its line feed. first begins the
// first line, and as many spaces the others. Only a word that is too long for a line sticks out.
func Fill(first, text string, width int) string {
	var b strings.Builder
	indent := utf8.RuneCountInString(first)
	b.WriteString(first)
	used := indent
	for i, word := range strings.Fields(text) {
		length := utf8.RuneCountInString(word)
		switch {
		case i == 0:
		case used+1+length > width:
			b.WriteString("\n" + strings.Repeat(" ", indent))
			used = indent
		default:
			b.WriteByte(' ')
			used++
		}
		b.WriteString(word)
		used += length
	}
	return b.String() + "\n"
}
