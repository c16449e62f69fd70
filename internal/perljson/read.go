package perljson

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// SyntaxError says where and why a text could not be read.
type SyntaxError struct {
	Offset int    // byte where reading stopped, from 0
	Want   string // what was expected there
	Got    string // what was found there
	// Perl is the error message of the Perl stack for the same text. It is "" if the
	// text is valid JSON, but not of the expected type.
	Perl string
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("at byte %d: expected %s, found %s", e.Offset, e.Want, e.Got)
}

// noValue is the error message of the Perl stack where no value begins.
const noValue = "malformed JSON string, neither tag, array, object, number, string or atom"

// maxDepth is how deep objects and lists may be nested, the limit of the Perl
// stack.
const maxDepth = 512

// Reader reads JSON from start to end. The first error stays in Err, and all further
// calls do nothing. The argument what names the value in error messages.
type Reader struct {
	Err *SyntaxError

	data  []byte
	pos   int
	depth int // of open objects and lists
	// normal makes Value return numbers as the Perl stack prints them.
	normal bool
	words  map[string]string // short strings read before, to allocate each once
}

// NewReader returns a reader at the start of data.
func NewReader(data []byte) *Reader { return &Reader{data: data} }

// Parse reads a text that is a single value, like [Reader.Value]. Numbers are returned
// as the Perl stack prints them: 2.50 becomes 2.5, and an integer of more than 64 bits
// becomes a string.
func Parse(data []byte) (any, error) {
	r := Reader{data: data, normal: true}
	value := r.Value()
	r.End()
	if r.Err != nil {
		return nil, r.Err
	}
	return value, nil
}

// End checks that only white space is left.
func (r *Reader) End() {
	r.next()
	if r.pos < len(r.data) {
		r.fail("the end of the file", "garbage after JSON object")
	}
}

// Left returns the number of bytes that are left.
func (r *Reader) Left() int { return len(r.data) - r.pos }

// fail records an error at the current position, with our message and that of the Perl
// stack.
func (r *Reader) fail(want, perl string) { r.failAt(r.pos, want, perl) }

// failAt is fail for an error that began before the current position. The Perl message
// still uses the current position.
func (r *Reader) failAt(start int, want, perl string) {
	if r.Err != nil {
		return
	}
	r.Err = &SyntaxError{Offset: start, Want: want, Got: "the end of the file"}
	if start < len(r.data) {
		char, size := utf8.DecodeRune(r.data[start:])
		if char == utf8.RuneError && size <= 1 {
			r.Err.Got = fmt.Sprintf("byte 0x%02x", r.data[start])
		} else {
			r.Err.Got = strconv.QuoteRune(char)
		}
	}
	if perl != "" {
		r.Err.Perl = perl + ", at character offset " + strconv.Itoa(r.pos) + ` (before "` + excerpt(r.data[r.pos:]) + `")`
	}
}

// excerpt returns the start of a text, in the form that the Perl stack uses in
// messages.
func excerpt(text []byte) string {
	const limit = 20 // characters
	if len(text) == 0 {
		return "(end of string)"
	}
	var b strings.Builder
	for shown := 0; len(text) > 0; shown++ {
		if b.Len() >= limit && shown >= limit {
			return b.String() + "..."
		}
		char, size := utf8.DecodeRune(text)
		text = text[size:]
		switch {
		case strings.ContainsRune("\n\t\r\\", char):
			b.WriteString(strings.Trim(strconv.QuoteRune(char), "'"))
		case char >= ' ' && char < 0x7f:
			b.WriteRune(char)
		default:
			fmt.Fprintf(&b, `\x{%x}`, char)
		}
	}
	return b.String()
}

// next skips white space and returns the next byte without consuming it; 0 at the end
// and after an error.
func (r *Reader) next() byte {
	for r.Err == nil && r.pos < len(r.data) {
		switch c := r.data[r.pos]; c {
		case ' ', '\t', '\n', '\r':
			r.pos++
		default:
			return c
		}
	}
	return 0
}

// peek returns the byte at the position, 0 at the end.
func (r *Reader) peek() byte {
	if r.pos < len(r.data) {
		return r.data[r.pos]
	}
	return 0
}

// Object reads an object. It calls read for each key; read must consume the
// value.
func (r *Reader) Object(what string, read func(key string)) {
	r.members('{', '}', "an object with "+what, ", or } expected while parsing object/hash", func() {
		if r.next() != '"' {
			r.fail("a key of "+what, `'"' expected`)
			return
		}
		key := r.text("a key of " + what)
		if r.next() != ':' {
			r.fail("':' behind a key", "':' expected")
			return
		}
		r.pos++
		read(key)
	})
}

// List reads a list. It calls read for each element; read must consume it.
func (r *Reader) List(what string, read func()) {
	r.members('[', ']', "a list of "+what, ", or ] expected while parsing array", read)
}

func (r *Reader) members(open, end byte, what, unfinished string, read func()) {
	if r.next() != open {
		r.Mismatch(what)
		return
	}
	start := r.pos
	r.pos++
	r.depth++
	if r.depth > maxDepth {
		r.failAt(start, "a value that is not nested that deep",
			"json text or perl structure exceeds maximum nesting level (max_depth set too low?)")
	}
	if r.next() != end {
		for read(); r.next() == ','; read() {
			r.pos++
		}
	}
	if r.next() != end {
		r.fail("',' or '"+string(end)+"'", unfinished)
		return
	}
	r.pos++
	r.depth--
}

// Mismatch records an error about a value of the wrong type. If the value is not valid
// JSON at all, that error is recorded instead.
func (r *Reader) Mismatch(what string) {
	r.next()
	start := r.pos
	if strings.IndexByte(`{["tfn-0123456789`, r.peek()) < 0 {
		r.fail(what, noValue)
		return
	}
	r.Value()
	r.failAt(start, what, "")
}
