package perljson

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestValuesOfAnyShapeAreRead(t *testing.T) {
	value, err := Parse([]byte(` {"a":[1,-0,2.50,1e5,1e20,12345678901234567890,1e999],"b":"\u00e9\ud83d\ude00\n\/","c":{"d":null,"e":true,"f":false},"c2":[],"b":"ä"} `))
	require.NoError(t, err)
	require.Equal(t, map[string]any{
		"a": []any{Number("1"), Number("0"), Number("2.5"), Number("100000"), Number("1e+20"), "12345678901234567890", "1e999"},
		"b": "ä", "c": map[string]any{"d": nil, "e": true, "f": false}, "c2": []any{},
	}, value)
	value, err = Parse([]byte(`"\u00e9\ud83d\ude00\n\/\""`))
	require.NoError(t, err)
	require.Equal(t, "é😀\n/\"", value)
	value, err = Parse([]byte("\"\ufffd\""))
	require.NoError(t, err, "a character like any other")
	require.Equal(t, "\ufffd", value)
}

// The second text in each case is the message of the Perl stack's JSON module.
func TestFailuresInOurWordsAndInThoseOfPerl(t *testing.T) {
	const noValue = "malformed JSON string, neither tag, array, object, number, string or atom"
	for text, want := range map[string][2]string{
		``:                             {"at byte 0: expected a value, found the end of the file", noValue + `, at character offset 0 (before "(end of string)")`},
		`[1,]`:                         {"at byte 3: expected a value, found ']'", noValue + `, at character offset 3 (before "]")`},
		`[1 2]`:                        {"at byte 3: expected ',' or ']', found '2'", `, or ] expected while parsing array, at character offset 3 (before "2]")`},
		`{"a":1`:                       {"at byte 6: expected ',' or '}', found the end of the file", `, or } expected while parsing object/hash, at character offset 6 (before "(end of string)")`},
		`{a:1}`:                        {"at byte 1: expected a key of any keys, found 'a'", `'"' expected, at character offset 1 (before "a:1}")`},
		`{"a" 1}`:                      {"at byte 5: expected ':' behind a key, found '1'", `':' expected, at character offset 5 (before "1}")`},
		`nul`:                          {"at byte 0: expected a value, found 'n'", `'null' expected, at character offset 0 (before "nul")`},
		`1 x`:                          {"at byte 2: expected the end of the file, found 'x'", `garbage after JSON object, at character offset 2 (before "x")`},
		`-x`:                           {"at byte 0: expected a value, found '-'", `malformed number (no digits after initial minus), at character offset 1 (before "x")`},
		`01`:                           {"at byte 1: expected no digit behind a leading zero, found '1'", `malformed number (leading zero must not be followed by another digit), at character offset 1 (before "1")`},
		`1.`:                           {"at byte 2: expected a digit, found the end of the file", `malformed number (no digits after decimal point), at character offset 2 (before "(end of string)")`},
		`1e+`:                          {"at byte 3: expected a digit, found the end of the file", `malformed number (no digits after exp sign), at character offset 3 (before "(end of string)")`},
		`"a`:                           {`at byte 2: expected '"' at the end of a string, found the end of the file`, `unexpected end of string while parsing JSON string, at character offset 2 (before "(end of string)")`},
		"\"a\tb\"":                     {`at byte 2: expected a character of a string, found '\t'`, `invalid character encountered while parsing JSON string, at character offset 2 (before "\tb"")`},
		"\"\xff\"":                     {`at byte 1: expected a character in UTF-8, found byte 0xff`, `malformed UTF-8 character in JSON string, at character offset 1 (before "\x{fffd}"")`},
		`"a\q"`:                        {`at byte 2: expected an escape sequence, found '\\'`, `illegal backslash escape sequence in string, at character offset 2 (before "\\q"")`},
		`"\u12"`:                       {`at byte 1: expected an escape sequence, found '\\'`, `exactly four hexadecimal digits expected, at character offset 3 (before "12"")`},
		`"\ud800x"`:                    {`at byte 1: expected an escape sequence, found '\\'`, `missing low surrogate character in surrogate pair, at character offset 7 (before "x"")`},
		`"\ud800\u0041"`:               {`at byte 1: expected an escape sequence, found '\\'`, `surrogate pair expected, at character offset 13 (before """)`},
		`[é` + strings.Repeat("x", 30): {"at byte 1: expected a value, found 'é'", noValue + `, at character offset 1 (before "\x{e9}xxxxxxxxxxxxxxxxxxx...")`},
		strings.Repeat("[", 513): {
			"at byte 512: expected a value that is not nested that deep, found '['",
			`json text or perl structure exceeds maximum nesting level (max_depth set too low?), at character offset 513 (before "(end of string)")`,
		},
	} {
		value, err := Parse([]byte(text))
		require.Nil(t, value)
		require.EqualError(t, err, want[0], text)
		var syntax *SyntaxError
		require.ErrorAs(t, err, &syntax)
		require.Equal(t, want[1], syntax.Perl, text)
	}
	_, err := Parse([]byte("[09]"))
	require.ErrorContains(t, err, "leading zero")
	_, err = Parse([]byte(strings.Repeat("[", 512) + strings.Repeat("]", 512)))
	require.NoError(t, err)
	_, err = Parse([]byte("[" + strings.Repeat("[],", 600) + "1]"))
	require.NoError(t, err, "lists that are closed are not around the next one")
}

// The Perl stack sometimes writes a number as a string, and a boolean in several ways.
func TestKnownTypesAreReadLeniently(t *testing.T) {
	r := NewReader([]byte(`["a", 7, 2.50, true, false, null,  1, "0", "", "x", null,  "60", 3.9, null,  ["a", 1], null, {"b":[2.50,"é"], "a":1}]`))
	var got []any
	read := []func(){}
	for range 6 {
		read = append(read, func() { got = append(got, r.Scalar("x")) })
	}
	for range 5 {
		read = append(read, func() { got = append(got, r.Bool("x")) })
	}
	for range 3 {
		read = append(read, func() { got = append(got, r.Int("x")) })
	}
	for range 2 {
		read = append(read, func() { got = append(got, r.Strings("x")) })
	}
	var extra map[string]json.RawMessage
	read = append(read, func() { r.Extra(&extra, "k") })
	r.List("values", func() {
		read[0]()
		read = read[1:]
	})
	r.End()
	require.Nil(t, r.Err)
	require.Equal(t, []any{
		"a", "7", "2.50", "1", "0", "", true, false, false, true, false, int64(60), int64(3), int64(0), []string{"a", "1"}, []string(nil),
	}, got)
	require.Equal(t, map[string]json.RawMessage{"k": json.RawMessage(`{"b":[2.50,"é"],"a":1}`)}, extra, "only white space is lost")
}

func TestValueOfTheWrongTypeIsAFailure(t *testing.T) {
	for text, read := range map[string]func(*Reader){
		`"soon"`: func(r *Reader) { r.Int("a time") },
		`"NaN"`:  func(r *Reader) { r.Int("a time") },
		`1e30`:   func(r *Reader) { r.Int("a time") },
		`[1]`:    func(r *Reader) { r.Scalar("a time") },
		`{}`:     func(r *Reader) { r.Bool("a time") },
	} {
		r := NewReader([]byte(text))
		read(r)
		require.Equal(t, "at byte 0: expected a time, found "+"'"+text[:1]+"'", r.Err.Error())
		require.Empty(t, r.Err.Perl, "it is JSON")
	}
	r := NewReader([]byte(`[1,`))
	r.Object("keys", func(string) {})
	require.Contains(t, r.Err.Perl, "at character offset 3", "that it is no JSON comes first")
}
