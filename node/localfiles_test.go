package node

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestLocalFiles(t *testing.T) {
	t.Run("last save of a local file wins", func(t *testing.T) {
		d := &stateDirectory{path: filepath.Join(t.TempDir(), "new"), log: func(e ha.Entry) { t.Error(e.Text) }}
		text, err := d.LoadLocal("file")
		require.NoError(t, err)
		require.Nil(t, text)
		for i := range 100 {
			d.SaveLocal("file", []byte(strconv.Itoa(i)))
		}
		d.wait(time.Hour)
		text, err = d.LoadLocal("file")
		require.NoError(t, err)
		require.Equal(t, "99", string(text))
	})

	t.Run("failed save of a local file is logged", func(t *testing.T) {
		var logged string
		d := &stateDirectory{path: os.DevNull, log: func(e ha.Entry) { logged = e.Text }}
		d.SaveLocal("file", nil)
		d.wait(time.Hour)
		require.Contains(t, logged, "unable to save file")
	})
}
