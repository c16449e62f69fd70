package observer

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/node/recorder"
	"pveha/testbed/kit/await"
)

func TestDaemonRecordsFromItsStartToItsEnd(t *testing.T) {
	s := newStage(t)
	cfg := WatchConfig{Node: "node3", Root: s.root, Dir: t.TempDir(), Log: func(ha.Entry) {}, Program: os.Args[0]}
	kinds := func() (kinds []history.Kind) {
		events, err := recorder.Read(cfg.Dir, recorder.Filter{NoReplay: true})
		require.NoError(t, err)
		for i := range events {
			require.Equal(t, history.Source("node3/observer"), events[i].By)
			kinds = append(kinds, events[i].Kind)
		}
		return kinds
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- Watch(ctx, cfg) }()
	await.True(t, "its first poll", func() bool { return len(kinds()) >= 3 })
	stop()
	require.NoError(t, <-ended)
	require.Equal(t, []history.Kind{history.KindStart, history.KindView, history.KindPlaces, history.KindStop}, kinds())
}

func TestForecastKeepsItsStateBesideTheRecord(t *testing.T) {
	s := newStage(t)
	s.apply(change{File: "guests", Data: new("")})
	s.write(store.ManagerStatusFile, `{"master_node":"node1","timestamp":1}`)
	cfg := WatchConfig{Node: "node3", Boot: "first", Root: s.root, Dir: t.TempDir(), Log: func(e ha.Entry) { t.Log(e.Text) }, Program: os.Args[0]}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- Watch(ctx, cfg) }()
	await.True(t, "the saved boot", func() bool {
		text, _ := os.ReadFile(filepath.Join(cfg.Dir, "forecast-lrm-status.json"))
		return strings.Contains(string(text), `"boot":"first"`)
	})
	stop()
	require.NoError(t, <-ended)
	events, err := recorder.Read(cfg.Dir, recorder.Filter{NoReplay: true})
	require.NoError(t, err)
	require.Equal(t, history.KindStop, events[len(events)-1].Kind)
}

func TestObserverChangesNothing(t *testing.T) {
	s := newStage(t)
	s.write("priv/lock/other/x", "")
	s.write("ha/rules.cfg", "")
	files, ctx := s.master.Files, t.Context()
	for _, err := range []error{
		files.Write(ctx, "ha/rules.cfg", []byte("x")), files.Remove(ctx, "ha/rules.cfg"), files.Rename(ctx, "ha/rules.cfg", "ha/x"), files.Mkdir(ctx, "x"),
		files.NodeLock(store.ManagerLock).Take(ctx), files.LogError(ctx, "tag", "text"),
	} {
		require.Error(t, err)
	}
	for dir, want := range map[string]string{"ha": "rules.cfg", "priv/lock": "other"} {
		names, err := files.List(ctx, dir)
		require.NoError(t, err)
		require.Equal(t, []string{want}, names)
	}
}
