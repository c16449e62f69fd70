package succession

import (
	"io/fs"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/released"
)

// After an upgrade, the multiplexer of the release before runs until the next boot. So both sides must stay the same.
func TestReleasedProtocol(t *testing.T) {
	released.Dirs(t, "succession", func(t *testing.T, dir string) {
		read := func(name string) string {
			text, err := fs.ReadFile(os.DirFS(dir), name)
			require.NoError(t, err)
			return string(text)
		}
		require.Equal(t, Claim{Role: LRM}, ClaimOf(read("new-address")))
		require.Equal(t, Claim{Role: LRM, Successor: true}, ClaimOf(read("successor-address")))
		require.Equal(t, read("marker"), LRM.Marker("/run/watchdog-mux.sock"))
		require.Equal(t, []byte(read("abandonment")), []byte{AbandonByte})

		silence, ok := ParseSilence(read("answer"))
		require.True(t, ok)
		require.Equal(t, 7*time.Second, silence)
		require.Equal(t, read("answer"), FormatSilence(silence))
	})
}
