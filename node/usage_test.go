package node_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node"
)

type failingUsage struct {
	store.Store
	err error
}

func (f *failingUsage) Usage(context.Context) (map[string]store.UsageRow, error) {
	return nil, f.err
}

func TestUnreadableUsageDataAreLoggedOnce(t *testing.T) {
	var log []ha.Entry
	files := &failingUsage{}
	logger := &node.UsageLogger{Store: files, Log: func(e ha.Entry) { log = append(log, e) }}
	for _, files.err = range []error{nil, store.ErrNotMounted, nil, store.ErrGarbled, store.ErrGarbled, nil, nil} {
		_, err := logger.Usage(t.Context())
		require.Equal(t, files.err, err)
	}
	require.Len(t, log, 2)
	require.Equal(t, ha.LevelWarning, log[0].Level)
	require.Contains(t, log[0].Text, store.ErrGarbled.Error())
	require.Equal(t, "the usage data can be read again", log[1].Text)
}
