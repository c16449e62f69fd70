package inert

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func TestText(t *testing.T) {
	for text, want := range map[string]string{
		"größe € 😀 שלום \ufffd\n\t\\": "größe € 😀 שלום \ufffd\n\t\\",
		"\x1b[2J\a\r\x00\x7f":         `\u001b[2J\u0007\u000d\u0000\u007f`,
		"a\u009b2J\u0085":             `a\u009b2J\u0085`,
		"\u202eabc\u2066\u200f":       `\u202eabc\u2066\u200f`,
		"\x9b\xff\xe2\x82":            "\ufffd\ufffd\ufffd\ufffd",
	} {
		require.Equal(t, want, Text(text))
	}
	require.Equal(t, `a\u000ab`, Line("a\nb"))
	require.Equal(t, "\x7f\u0085\ufffd"+`\u009b`, Rule{Keep: "\x7f\u0085"}.Text("\x7f\u0085\x85\u009b"))
	require.Equal(t, "gr\xf6\xdfe ö "+`\u00db \ufffd \ud83d\ude00`, Rule{Latin1: true}.Text("gr\xf6\xdfe ö Û \x9b 😀"))
}

func TestWriterIsTheSameHoweverATextIsCut(t *testing.T) {
	parts := []string{"a", "\n", "\x1b", "\u009b", "\u202e", "ö", "😀", "\xc2", "\x9b", "\xe2\x80", "\xae", "\\", `"`, "\x7f"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		text := ""
		for range random.IntN(12) {
			text += parts[random.IntN(len(parts))]
		}
		var out strings.Builder
		w := NewWriter(&out, Rule{})
		for rest := text; rest != ""; {
			n, err := w.Write([]byte(rest[:1+random.IntN(len(rest))]))
			require.NoError(t, err)
			rest = rest[n:]
		}
		w.Flush()
		require.Equal(t, Text(text), out.String(), "%q", text)
		require.True(t, utf8.ValidString(out.String()) && !strings.ContainsFunc(out.String(), Active), "%q", text)

		data, err := json.Marshal(text)
		require.NoError(t, err)
		for _, rule := range []Rule{{}, {Latin1: true}} {
			require.JSONEq(t, string(data), rule.Text(string(data)))
		}
	}
}
