package observer

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

func TestReportAsksForTheChoiceOfStartAlone(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("the commands need root")
	}
	n := observedNode(t, t.TempDir())
	write := func(name, text string) {
		path := filepath.Join(n.Root, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	}
	require.NoError(t, os.MkdirAll(n.Machine(t.Context()).Root+"/run/systemd/system", 0o755))
	write(".members", `{"nodename":"node3","version":1,"cluster":{"name":"lab","version":1,"nodes":2,"quorate":1},`+
		`"nodelist":{"node2":{"id":2,"online":1},"node3":{"id":3,"online":1}}}`)
	write(store.CorosyncFile, "nodelist {\nnode {\nname: node2\n}\nnode {\nname: node3\n}\n}\nquorum {\ndevice {\nmodel: net\nvotes: 1\n}\n}\n")
	output, exit := call(t, n, "report")
	require.Contains(t, output, "start-alone: a choice is open")
	require.Zero(t, exit)

	write(store.FenceOptionsFile, "start-alone: 0\n")
	output, _ = call(t, n, "report")
	require.NotContains(t, output, "start-alone")
}
