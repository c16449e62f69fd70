// Package inert escapes the characters that a terminal would act on, so that text from files and
// other programs stays text: control characters, and those that change the direction of writing.
//
// The escape is that of JSON, as in \u001b. So JSON keeps its value when it passes through. A byte that
// is not UTF-8 becomes U+FFFD. Line feeds and tabs are kept.
package inert

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Active reports whether a character is escaped.
func Active(r rune) bool {
	return unicode.IsControl(r) && r != '\n' && r != '\t' || r > unicode.MaxLatin1 && unicode.Is(unicode.Bidi_Control, r)
}

// Text returns a text with escapes.
func Text(text string) string { return Rule{}.Text(text) }

// Line is Text for a value that has to stay in one line: it also escapes line feeds.
func Line(text string) string { return strings.ReplaceAll(Text(text), "\n", `\u000a`) }

// Rule adapts the escapes to their reader. The zero value is for UTF-8.
type Rule struct {
	// Keep has characters that are not escaped.
	Keep string
	// Latin1 is for a terminal that takes each byte for a character. Single bytes from 0xA0 on are
	// kept, and a character is escaped if its UTF-8 has a byte that is a control character there.
	Latin1 bool
}

// Text returns a text with escapes.
func (rule Rule) Text(text string) string {
	var out []byte
	done := 0 // so much of text is in out
	for i, r := range text {
		if r >= ' ' && r <= '~' {
			continue
		}
		_, size := utf8.DecodeRuneInString(text[i:])
		if escape := rule.escape(r, text[i:i+size]); escape != "" {
			out, done = append(append(out, text[done:i]...), escape...), i+size
		}
	}
	if out == nil {
		return text
	}
	return string(out) + text[done:]
}

// escape returns what stands for a character with these bytes, or "" if it stays.
func (rule Rule) escape(r rune, raw string) string {
	const firstC1, lastC1, firstPair = 0x80, 0x9f, 0x10000
	hidesC1 := rule.Latin1 && slices.ContainsFunc([]byte(raw), func(b byte) bool { return b >= firstC1 && b <= lastC1 })
	switch {
	case r == utf8.RuneError && len(raw) == 1 && !rule.Latin1:
		return string(utf8.RuneError)
	case strings.Contains(rule.Keep, raw) && len(raw) == utf8.RuneLen(r), !Active(r) && !hidesC1:
		return ""
	case r >= firstPair:
		high, low := utf16.EncodeRune(r)
		return fmt.Sprintf(`\u%04x\u%04x`, high, low)
	}
	return fmt.Sprintf(`\u%04x`, r)
}

// Writer escapes all that is written to it. Many goroutines may use it.
type Writer struct {
	to   io.Writer
	rule Rule

	mu    sync.Mutex
	begun string // a character whose other bytes may be in the next write
}

// NewWriter returns a writer that writes to another, at once. [Writer.Flush] ends its use.
func NewWriter(to io.Writer, rule Rule) *Writer { return &Writer{to: to, rule: rule} }

func (w *Writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := w.begun + string(p)
	end := len(text)
	for i := max(end-utf8.UTFMax+1, 0); i < end; i++ {
		if !utf8.FullRuneInString(text[i:]) {
			end = i
		}
	}
	w.begun = text[end:]
	if _, err := w.to.Write([]byte(w.rule.Text(text[:end]))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Flush writes the bytes of a character that has no end.
func (w *Writer) Flush() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.begun != "" {
		_, _ = w.to.Write([]byte(w.rule.Text(w.begun))) // no character is lost
		w.begun = ""
	}
}
