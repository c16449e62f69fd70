package released

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Whole fails the test unless every value of a stored JSON document is still there after
// today's code has read it and written it again.
func Whole(t *testing.T, stored, again []byte) {
	t.Helper()
	require.True(t, json.Valid(stored), "%s", stored)
	require.Empty(t, missing(values("", stored), values("", again)), "was stored, and is lost in %s", again)
}

// Again is [Whole] for a value that was read from the stored document.
func Again[T any](t *testing.T, stored []byte, read T) {
	t.Helper()
	again, err := json.Marshal(read)
	require.NoError(t, err)
	Whole(t, stored, again)
}

// values returns a line for each value in a JSON document, with its path.
func values(at string, document json.RawMessage) (lines []string) {
	var object map[string]json.RawMessage
	var list []json.RawMessage
	switch {
	case json.Unmarshal(document, &object) == nil && len(object) > 0:
		for key, value := range object {
			lines = append(lines, values(at+"."+key, value)...)
		}
	case json.Unmarshal(document, &list) == nil && len(list) > 0:
		for i, value := range list {
			lines = append(lines, values(at+"["+strconv.Itoa(i)+"]", value)...)
		}
	default:
		lines = []string{at + " = " + string(document)}
	}
	return lines
}

// Keys returns lines for [Offered] that describe the JSON form of a type: each key with
// the type of its value, and once more if it is never left out.
func Keys[T any](title string) []string { return keys(title+": ", reflect.TypeFor[T]()) }

func keys(at string, t reflect.Type) (lines []string) {
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		return keys(at, t.Elem())
	case t == reflect.TypeFor[json.RawMessage](), kind == reflect.Interface:
		return []string{at + " is any value"}
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return []string{at + " is a string"}
	case kind == reflect.Slice, kind == reflect.Array:
		return keys(at+"[]", t.Elem())
	case kind == reflect.Map:
		return keys(at+".*", t.Elem())
	case kind == reflect.String:
		return []string{at + " is a string"}
	case kind == reflect.Bool:
		return []string{at + " is a boolean"}
	case kind != reflect.Struct:
		return []string{at + " is a number"}
	}
	for field := range t.Fields() {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch key := at + "." + cmp.Or(name, field.Name); {
		case field.Anonymous && name == "":
			lines = append(lines, keys(at, field.Type)...)
		case field.IsExported() && name != "-":
			lines = append(lines, keys(key, field.Type)...)
			if !strings.Contains(options, "omit") {
				lines = append(lines, key+" is always there")
			}
		}
	}
	return lines
}
