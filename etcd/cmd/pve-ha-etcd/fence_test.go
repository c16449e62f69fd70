package main

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fenceagent"
	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/etcdtest"
	"pveha/hactl"
	"pveha/internal/store"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/released"
)

// UseEtcd cannot be undone. It does no harm here, because the other tests of this package start processes.
func TestFencingIsConfiguredOnEtcd(t *testing.T) {
	hactl.UseEtcd()
	agents, err := filepath.Abs("../../../hactl/testdata/agents")
	require.NoError(t, err)
	released.Files(t, "etcd/keys.json", func(t *testing.T, dump []byte) {
		url := etcdtest.Embedded(t, 0)
		etcdtest.Load(t, url, bytes.ReplaceAll(dump, []byte("/domain/ha"), []byte("/domain/other"))) // the dump has the lock held
		files := etcdstore.Open(etcdstore.Config{Node: "node1", Endpoints: func() []string { return []string{url} }, Patience: await.Limit})
		defer files.Close()
		env := hactl.NewEnv(hactl.NodeConfig{FS: files, Node: "node1", Root: true})
		env.Agents = &fenceagent.Runner{Dirs: []string{agents}}

		var output strings.Builder
		for _, call := range []string{
			"fence device add bmc fence_bmc password=- node=node2 ip=192.0.2.12",
			"fence device test bmc",
			"fence options set --mode both --on-isolation stop",
			"fence device list",
			"fence options show --json",
		} {
			stdio := hactl.Stdio{In: strings.NewReader("s3cret\n"), Out: &output, Err: &output}
			require.Zero(t, hactl.Run(t.Context(), env, stdio, strings.Fields(call)), "%s\n%s", call, &output)
		}
		require.Contains(t, output.String(), "bmc node2: on")
		require.NotRegexp(t, `(?i)s3cret|guest|corosync|ceph|web server|/etc/pve`, output.String())
		for file, line := range map[string]string{
			store.FenceFile:        "device bmc fence_bmc password=s3cret\n", // no agent could read another file of the store
			store.FenceOptionsFile: "on-isolation: stop\n",
			store.DatacenterFile:   "fencing: both\n",
		} {
			text, err := files.Read(t.Context(), file)
			require.NoError(t, err)
			require.Contains(t, string(text), line)
		}
	})
}
