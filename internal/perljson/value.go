package perljson

import (
	"bytes"
	"encoding/json"
	"math"
	"strconv"
	"strings"
)

// Values of any shape are nil, bool, string, Number, int, []any, []string and
// map[string]any. [Reader.Value] returns no int and no []string.

// Number is a number as it is written.
type Number string

// Value reads any value.
func (r *Reader) Value() any {
	switch c := r.next(); {
	case c == '{':
		fields := map[string]any{}
		r.Object("any keys", func(key string) { fields[key] = r.Value() })
		return fields
	case c == '[':
		list := []any{}
		r.List("values", func() { list = append(list, r.Value()) })
		return list
	case c == '"':
		return r.text("a string")
	case c == 't' && r.word("true", "a value"):
		return true
	case c == 'f' && r.word("false", "a value"):
		return false
	case c == 'n' && r.word("null", "a value"):
		return nil
	case c == '-' || c >= '0' && c <= '9':
		number := r.number("a value")
		if r.normal {
			return normal(number)
		}
		return Number(number)
	}
	r.fail("a value", noValue)
	return nil
}

// word consumes a literal such as null.
func (r *Reader) word(word, what string) bool {
	if !r.at(word) {
		r.fail(what, "'"+word+"' expected")
		return false
	}
	r.pos += len(word)
	return true
}

// at reports whether the text follows at the current position.
func (r *Reader) at(text string) bool {
	return string(r.data[r.pos:min(r.pos+len(text), len(r.data))]) == text
}

func (r *Reader) digits() bool {
	start := r.pos
	for c := r.peek(); c >= '0' && c <= '9'; c = r.peek() {
		r.pos++
	}
	return r.pos > start
}

// number reads a number and returns its text.
func (r *Reader) number(what string) string {
	start := r.pos
	if r.peek() == '-' {
		r.pos++
	}
	if r.peek() == '0' {
		r.pos++
		if c := r.peek(); c >= '0' && c <= '9' {
			r.fail("no digit behind a leading zero", "malformed number (leading zero must not be followed by another digit)")
		}
	} else if !r.digits() {
		r.failAt(start, what, "malformed number (no digits after initial minus)")
	}
	if r.peek() == '.' {
		r.pos++
		if !r.digits() {
			r.fail("a digit", "malformed number (no digits after decimal point)")
		}
	}
	if c := r.peek(); c == 'e' || c == 'E' {
		r.pos++
		if c := r.peek(); c == '+' || c == '-' {
			r.pos++
		}
		if !r.digits() {
			r.fail("a digit", "malformed number (no digits after exp sign)")
		}
	}
	return string(r.data[start:r.pos])
}

// normal returns a number as the Perl stack prints it. An integer of more than 64 bits
// becomes a string.
func normal(number string) any {
	if !strings.ContainsAny(number, ".eE") {
		if n, err := strconv.ParseInt(number, 10, 64); err == nil {
			return Number(strconv.FormatInt(n, 10))
		}
		return number
	}
	f, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return number
	}
	return Number(appendFloat(nil, f))
}

// The methods below read a value of a known type. The Perl stack writes some numbers as
// strings, and a boolean as 1, 0, "" or not at all. null counts as absent.

// Null consumes a null.
func (r *Reader) Null() bool { return r.next() == 'n' && r.at("null") && r.word("null", "") }

// Scalar reads a string, number or boolean as text: true is "1", false is "0",
// null is "".
func (r *Reader) Scalar(what string) string {
	switch c := r.next(); {
	case c == '"':
		return r.text(what)
	case c == 't' && r.word("true", what):
		return "1"
	case c == 'f' && r.word("false", what):
		return "0"
	case c == 'n' && r.word("null", what):
		return ""
	case c == '-' || c >= '0' && c <= '9':
		return r.number(what)
	}
	r.Mismatch(what)
	return ""
}

// Bool reads a truth value: "", "0", 0, false and null are false.
func (r *Reader) Bool(what string) bool {
	text := r.Scalar(what)
	return text != "" && text != "0"
}

// Int reads a number; a fraction is truncated. A string that is not a number is an
// error, because 0 would be a valid exit code.
func (r *Reader) Int(what string) int64 {
	if r.Null() {
		return 0
	}
	start := r.pos
	text := r.Scalar(what)
	if r.Err != nil {
		return 0
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n
	}
	f, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(f) || math.Abs(f) >= 1<<63 {
		r.failAt(start, what, "")
		return 0
	}
	return int64(f)
}

// Strings reads a list of scalars, nil for null.
func (r *Reader) Strings(what string) []string {
	if r.Null() {
		return nil
	}
	list := []string{}
	r.List(what, func() { list = append(list, r.Scalar(what)) })
	return list
}

// Attempt reads one value with read. If the value is valid JSON but not what read
// expects, Attempt skips it and returns it in the form in which it will be written.
func (r *Reader) Attempt(read func()) json.RawMessage {
	r.next()
	start, depth := r.pos, r.depth
	read()
	if r.Err == nil {
		return nil
	}
	failure := r.Err
	r.Err, r.pos, r.depth = nil, start, depth
	raw := r.raw()
	if r.Err != nil {
		r.Err = failure
	}
	return raw
}

// raw reads any value and returns its bytes, without the white space between its parts; nil after
// an error.
func (r *Reader) raw() json.RawMessage {
	r.next()
	start := r.pos
	value := r.Value()
	if r.Err != nil {
		return nil
	}
	var out bytes.Buffer
	if json.Compact(&out, r.data[start:r.pos]) != nil {
		return Compact(value)
	}
	return out.Bytes()
}

// Extra reads the value of an unknown key, and keeps it in extra in the form in which
// it will be written.
func (r *Reader) Extra(extra *map[string]json.RawMessage, key string) {
	value := r.raw()
	if r.Err != nil {
		return
	}
	if *extra == nil {
		*extra = map[string]json.RawMessage{}
	}
	(*extra)[key] = value
}

// Text returns a value as the Perl stack prints it in a string, "" for null.
func Text(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case Number:
		return string(v)
	case int:
		return strconv.Itoa(v)
	case bool:
		return Digit(v)
	case nil:
		return ""
	}
	return "(a structure)"
}

// Digit returns a boolean as the Perl stack writes it: "1" or "0".
func Digit(on bool) string {
	if on {
		return "1"
	}
	return "0"
}
