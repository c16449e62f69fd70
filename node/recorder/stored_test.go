package recorder

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAStoredEventIsConfirmed(t *testing.T) {
	for _, failure := range []error{nil, syscall.ENOSPC} {
		cfg := newBed(t).cfg
		cfg.Source = "node1/lrm"
		cfg.write = func(*os.File, []byte) error { return failure }
		r := Open(cfg)
		confirmed := false
		r.RecordThen(master("node1"), func() { confirmed = true })
		r.Close()
		require.Equal(t, failure == nil, confirmed)
	}
}
