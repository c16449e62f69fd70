package perljson

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Compact returns a value as JSON in one line.
func Compact(value any) []byte {
	var w Writer
	w.Value(value)
	return w.Out
}

// Pretty returns a value as indented JSON with a newline at the end, as the Perl stack
// prints it for people.
func Pretty(value any) []byte {
	w := Writer{pretty: true}
	w.Value(value)
	return append(w.Out, '\n')
}

// Writer appends JSON to Out. The caller writes the keys of an object in ascending
// order; the writer inserts unknown keys in between.
type Writer struct {
	Out []byte

	pretty bool
	filled bool // the innermost object or list has a member
	open   []extra
}

// extra has the unknown keys of an open object that are not written yet.
type extra struct {
	keys   []string // sorted
	values map[string]json.RawMessage
}

// Open begins an object that also gets the keys of unknown.
func (w *Writer) Open(unknown map[string]json.RawMessage) {
	var e extra
	if len(unknown) > 0 {
		e = extra{slices.Sorted(maps.Keys(unknown)), unknown}
	}
	w.enter('{', e)
}

// Close ends an object.
func (w *Writer) Close() {
	w.extraBefore("")
	w.leave('}')
}

func (w *Writer) enter(bracket byte, e extra) {
	w.Out = append(w.Out, bracket)
	w.open = append(w.open, e)
	w.filled = false
}

func (w *Writer) leave(bracket byte) {
	w.open = w.open[:len(w.open)-1]
	if w.filled {
		w.newline()
	}
	w.Out = append(w.Out, bracket)
	w.filled = true
}

func (w *Writer) newline() {
	const indent = "   "
	if w.pretty {
		w.Out = append(append(w.Out, '\n'), strings.Repeat(indent, len(w.open))...)
	}
}

// member begins a key or an element.
func (w *Writer) member() {
	if w.filled {
		w.Out = append(w.Out, ',')
	}
	w.filled = true
	w.newline()
}

// extraBefore writes the unknown keys that sort before a known one, or all remaining
// ones if known is "". An unknown key with the same name is dropped.
func (w *Writer) extraBefore(known string) {
	e := &w.open[len(w.open)-1]
	for len(e.keys) > 0 && (known == "" || e.keys[0] <= known) {
		key := e.keys[0]
		e.keys = e.keys[1:]
		if key != known || known == "" {
			w.anyKey(key)
			w.Out = append(w.Out, e.values[key]...)
		}
	}
}

// Key writes a key that needs no escapes.
func (w *Writer) Key(key string) {
	if len(w.open[len(w.open)-1].keys) > 0 {
		w.extraBefore(key)
	}
	w.member()
	w.Out = append(append(append(w.Out, '"'), key...), '"', ':')
}

func (w *Writer) anyKey(key string) {
	w.member()
	w.quote(key)
	if w.pretty {
		w.Out = append(w.Out, " : "...)
	} else {
		w.Out = append(w.Out, ':')
	}
}

// Int writes a key with a whole number.
func (w *Writer) Int(key string, n int64) {
	w.Key(key)
	w.Out = strconv.AppendInt(w.Out, n, 10)
}

// Raw writes a value that is JSON already.
func (w *Writer) Raw(value json.RawMessage) { w.Out = append(w.Out, value...) }

// Float writes a key with a number of at most 15 digits.
func (w *Writer) Float(key string, x float64) {
	w.Key(key)
	w.Out = appendFloat(w.Out, x)
}

func appendFloat(out []byte, x float64) []byte { return strconv.AppendFloat(out, x, 'g', 15, 64) }

// Text writes a string. Bytes that are not UTF-8 become U+FFFD.
func (w *Writer) Text(text string) { w.quote(valid(text)) }

// Optional writes a key with a string, unless that is empty.
func (w *Writer) Optional(key, text string) {
	if text == "" {
		return
	}
	w.Key(key)
	w.Text(text)
}

// Flag writes a key with 1 if it is set.
func (w *Writer) Flag(key string, set bool) {
	if set {
		w.Int(key, 1)
	}
}

// Strings writes a key with a list, unless that is nil.
func (w *Writer) Strings(key string, list []string) { w.StringsAnd(key, list, nil) }

// StringsAnd is Strings with one more element, which is JSON already; nil for none.
func (w *Writer) StringsAnd(key string, list []string, last json.RawMessage) {
	if list == nil {
		return
	}
	w.Key(key)
	w.enter('[', extra{})
	for _, text := range list {
		w.member()
		w.Text(text)
	}
	if last != nil {
		w.member()
		w.Raw(last)
	}
	w.leave(']')
}

// Map writes an object with sorted keys. write writes each value.
func Map[K ~string, V any](w *Writer, m map[K]V, write func(V)) {
	type member struct {
		head  uint64 // the first bytes of key, which mostly decide the order without reading it
		key   K
		value V
	}
	members := make([]member, 0, len(m))
	for key, value := range m {
		var head [8]byte
		copy(head[:], key)
		members = append(members, member{binary.BigEndian.Uint64(head[:]), key, value})
	}
	slices.SortFunc(members, func(a, b member) int {
		if a.head != b.head {
			return cmp.Compare(a.head, b.head)
		}
		return strings.Compare(string(a.key), string(b.key))
	})
	w.enter('{', extra{})
	for _, member := range members {
		w.anyKey(valid(string(member.key)))
		write(member.value)
	}
	w.leave('}')
}

// Value writes a value of any type.
func (w *Writer) Value(value any) {
	switch v := value.(type) {
	case nil:
		w.Out = append(w.Out, "null"...)
	case string:
		w.quote(v)
	case Number:
		w.Out = append(w.Out, v...)
	case int:
		w.Out = strconv.AppendInt(w.Out, int64(v), 10)
	case bool:
		w.Out = strconv.AppendBool(w.Out, v)
	case []string:
		writeList(w, v)
	case []any:
		writeList(w, v)
	case map[string]any:
		Map(w, v, w.Value)
	default:
		panic(fmt.Sprintf("no JSON for a %T", value))
	}
}

func writeList[T any](w *Writer, list []T) {
	w.enter('[', extra{})
	for _, value := range list {
		w.member()
		w.Value(value)
	}
	w.leave(']')
}

// valid replaces each byte that is not UTF-8 with U+FFFD.
func valid(text string) string {
	if utf8.ValidString(text) {
		return text
	}
	return string([]rune(text))
}

// quote writes a string with the same escapes as the Perl stack.
func (w *Writer) quote(text string) {
	const short = "\"\"\\\\\bb\ff\nn\rr\tt" // each character and its letter
	w.Out = append(w.Out, '"')
	start := 0 // of the part that is not written yet
	for i := range len(text) {
		c := text[i]
		if plainByte[c] || c >= utf8.RuneSelf {
			continue
		}
		w.Out = append(w.Out, text[start:i]...)
		start = i + 1
		if at := strings.IndexByte(short, c); at >= 0 && at%2 == 0 {
			w.Out = append(w.Out, '\\', short[at+1])
		} else {
			w.Out = fmt.Appendf(w.Out, `\u%04x`, c)
		}
	}
	w.Out = append(append(w.Out, text[start:]...), '"')
}
