package admin_test

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/admin"
	"pveha/etcd/internal/etcdstore"
	"pveha/internal/ha"
)

func sample(status string) admin.Backup {
	hacfg.AllowUnits()
	b := admin.Backup{Contents: etcdstore.Contents{Cluster: "shop", Machines: []string{"a", "b"}, Files: map[string][]byte{}}}
	for name, text := range map[string]string{
		"datacenter.cfg": "# caf\xe9\n", "ha/of-a-later-release": "kept", "ha/manager_status": status,
		"ha/resources.cfg":               "unit: own.service\n\nunit: web.service\n\nunit: idle.service\n\tstate ignored\n",
		"nodes/a/units/own.service.conf": "", "nodes/b/units/web.service.conf": "", "nodes/b/units/idle.service.conf": "",
		"nodes/b/lrm_status": `{"promise":120}`, "nodes/b/unit_refusals": "{}", "ha/crm_commands": "arm-ha\n", "ha/go-roll-call": "x", "ha/go-confirmed-a": "x",
	} {
		b.Files[name] = []byte(text)
	}
	return b
}

const oldStatus = `{"master_node":"b","promise":120,"node_request":{"a":{"maintenance":1}},"proofs":{"confirmed":{"a":{"by":"root@b","time":1}}},` +
	`"service_status":{"unit:own.service":{"guarded":1,"node":"a","state":"relocate","target":"b","uid":"old"}}`

func TestBackupArchive(t *testing.T) {
	t.Run("nothing of the old daemons is carried over", func(t *testing.T) {
		fresh, err := sample(oldStatus + "}").Fresh("a")
		require.NoError(t, err)
		require.Equal(t, []string{
			"datacenter.cfg", "ha/manager_status", "ha/of-a-later-release", "ha/resources.cfg",
			"nodes/a/units/idle.service.conf", "nodes/a/units/own.service.conf", "nodes/b/units/web.service.conf",
		}, slices.Sorted(maps.Keys(fresh.Files)))
		status, err := ha.ParseManagerStatus("", fresh.Files["ha/manager_status"])
		require.NoError(t, err)
		require.Equal(t, []ha.SID{"unit:web.service"}, slices.Collect(maps.Keys(status.ServiceStatus)))
		require.Equal(t, ha.Recovery, status.ServiceStatus["unit:web.service"].State)
		require.True(t, status.IsProtected("unit:web.service"))
		require.NotRegexp(t, "promise|maintenance|root@b|master_node", string(fresh.Files["ha/manager_status"]))
	})

	t.Run("disarmed cluster recovers nothing", func(t *testing.T) {
		fresh, err := sample(oldStatus + `,"disarm":{"mode":"ignore","state":"disarmed"}}`).Fresh("a")
		require.NoError(t, err)
		require.True(t, fresh.Disarmed)
		require.Empty(t, fresh.Recovered)
		require.Contains(t, string(fresh.Files["ha/manager_status"]), `"disarm":{"mode":"ignore"`)
		_, err = sample("{").Fresh("a")
		require.ErrorContains(t, err, "cannot determine whether HA was disarmed")
	})

	t.Run("file is read whole or not at all", func(t *testing.T) {
		b := sample("")
		data, err := b.Encode()
		require.NoError(t, err)
		same := func(read admin.Backup) { require.Equal(t, b.Contents, read.Contents) }
		read, err := admin.DecodeBackup(bytes.NewReader(data))
		require.NoError(t, err)
		same(read)
		for i := range data {
			_, err := admin.DecodeBackup(bytes.NewReader(data[:i]))
			require.Error(t, err, "cut at %d", i)
			changed := bytes.Clone(data)
			changed[i] ^= 0x10
			if read, err := admin.DecodeBackup(bytes.NewReader(changed)); err == nil { // the header of gzip has a time and a system
				same(read)
			}
		}
		b.Files["../x"] = nil
		data, err = b.Encode()
		require.NoError(t, err)
		_, err = admin.DecodeBackup(bytes.NewReader(data))
		require.ErrorContains(t, err, "cannot be a file")
	})
}
