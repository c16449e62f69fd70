package corpus

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNewerRecordTakesThePlaceOfTheOlder(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	parse := func(line []byte) (string, string, error) {
		if string(line) == "bad" {
			return "", "", errors.New("no record")
		}
		return string(line), string(line[:1]), nil
	}
	got, err := Records([]string{file("old", "a1\nb1\n\nc1"), file("new", "b2\nd2\n"), file("newest", "a3\n")}, parse)
	require.NoError(t, err)
	require.Equal(t, []string{"a3", "b2", "c1", "d2"}, got)

	for name, text := range map[string]string{"empty": "\n\n", "wrong": "a\nbad"} {
		_, err := Records([]string{file(name, text)}, parse)
		require.ErrorContains(t, err, map[string]string{"empty": "holds no recording", "wrong": "wrong:2: no record"}[name])
	}
	_, err = Records([]string{filepath.Join(dir, "gone")}, parse)
	require.ErrorIs(t, err, os.ErrNotExist)
}
