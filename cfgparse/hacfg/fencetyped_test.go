package hacfg

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFenceAsPeopleTypeIt(t *testing.T) {
	const plain = "device a fence_a p='top #secret' x=a#b\nconnect a node=n l=voilà\n"
	for _, text := range []string{
		plain, byteOrderMark + plain, byteOrderMark + "# “ours”\n" + plain, strings.ReplaceAll(plain, "'", `"`),
		strings.ReplaceAll(plain, "\n", " \r\n \r\n"), strings.ReplaceAll(plain, "\n", "\t# Bob's rack \\\n\u00a0 "),
		strings.ReplaceAll(plain, "'top #secret'", `top\ \#secret`), strings.TrimSpace(plain),
	} {
		f, err := ParseFenceStrictly("f", []byte(text))
		require.NoError(t, err, text)
		require.Equal(t, []FenceCommand{{"fence_a", "1", []string{"p=top #secret", "x=a#b", "l=voilà"}}}, f.Commands("n", 0), text)
	}
	for line, want := range map[string]string{
		"c\x00o\x00":                         "UTF-16",
		"# x\rconnect a node=n p=secret":     "carriage return",
		"connect a node=n l=x\u00a0p=secret": "no-break space",
		"connect a node=n p=“secret”":        "typographic",
		"connect a node=n p='secret":         "not closed",
		`connect a node=n p=secret \`:        "backslash",
		"connect a # node=n p=secret":        "expected",
	} {
		_, err := ParseFenceStrictly("f", []byte("device a fence_a ip=1\n"+line+"\n"))
		require.ErrorContains(t, err, "line 2: ")
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "secret")
	}
}
