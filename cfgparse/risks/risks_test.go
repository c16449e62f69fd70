package risks

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const clean = "# ours\n\ncannot-start vm:100 Its disk is local.\none-link node1 A lab.\n"

var (
	disk = Risk{"cannot-start", "vm:100"}
	link = Risk{"one-link", "node1"}
)

func TestRisksFile(t *testing.T) {
	t.Run("file as people save it", func(t *testing.T) {
		want := []Entry{{disk, "Its disk is local.", 3}, {link, "A lab.", 4}}
		for name, text := range map[string]string{
			"clean":           clean,
			"Windows":         "\ufeff" + strings.ReplaceAll(clean, "\n", "\r\n"),
			"old Mac":         strings.ReplaceAll(clean, "\n", "\r"),
			"no last newline": strings.TrimSuffix(clean, "\n"),
			"no-break spaces": strings.ReplaceAll(clean, " ", "\u00a0"),
			"tabs":            strings.ReplaceAll(clean, " ", "\t "),
		} {
			f := Parse([]byte(text))
			require.Equal(t, want, f.Entries, name)
			require.Equal(t, text, string(f.Without(func(Risk) bool { return false })), name)

			other := Risk{"one-link", "node2"}
			after := Parse(f.With([]Risk{other}, "The same."))
			require.Equal(t, append(want[:2:2], Entry{other, "The same.", 5}), after.Entries, name)
		}
	})

	t.Run("line without a reason accepts nothing", func(t *testing.T) {
		f := Parse([]byte("cannot-start vm:100\none-link\n"))
		require.Equal(t, []Entry{{disk, "", 1}, {Risk{Check: "one-link"}, "", 2}}, f.Entries)
		require.Empty(t, f.Reason(disk))
	})

	t.Run("edit keeps the other lines", func(t *testing.T) {
		f := Parse([]byte(clean + "what?\n"))
		require.Equal(t, "# ours\n\none-link node1 A lab.\nwhat?\ncannot-start vm:100 New. one-link node2 x\n",
			string(f.With([]Risk{disk}, " New.\none-link node2 x\r")))
		require.Equal(t, "# ours\n\ncannot-start vm:100 Its disk is local.\nwhat?\n", string(f.Without(func(r Risk) bool { return r == link })))
	})

	t.Run("new risk is a comment to earlier releases", func(t *testing.T) {
		all := []Risk{{"standby-no-link", "node3"}, {"standby-no-link", OnNode("node3", "vmbr0")}, {GuestPaused, "vm:100"}}
		text := Parse(nil).With(all, "Known.")
		require.Equal(t, "standby-no-link node3 Known.\n#since-0.20 standby-no-link node3/vmbr0 Known.\n#since-0.20 guest-paused vm:100 Known.\n", string(text))
		for _, r := range all {
			require.Equal(t, "Known.", Parse(text).Reason(r))
		}
		require.Empty(t, Parse(text).Without(func(Risk) bool { return true }))
		require.Empty(t, Parse([]byte("#since-0.20\n# since-0.20 a b c\n#since-0.20 # a b c\n")).Entries)
	})
}
