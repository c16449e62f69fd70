package cmdline

import (
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"
)

// Columns is the width of text for people.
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
