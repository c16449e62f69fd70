package manager

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm"
	"pveha/crm/nodestate"
	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/etcdtest"
	"pveha/etcd/internal/owner"
	"pveha/hactl"
	"pveha/internal/ha"
	"pveha/node/notify"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/released"
)

func TestReleasedClusterIsManaged(t *testing.T) {
	const neverStarted = "unable to read file '/etc/pve/nodes/node3/lrm_status'\n"
	hactl.AllowUnits()
	released.Files(t, "etcd/keys.json", func(t *testing.T, dump []byte) {
		url := etcdtest.Embedded(t, 0)
		keys := etcdtest.Load(t, url, dump)
		files := etcdstore.Open(etcdstore.Config{Node: "node1", Endpoints: func() []string { return []string{url} }, Patience: await.Limit})
		defer files.Close()
		for call, want := range map[string]string{
			"status":                           "service unit:db.service (node2, started)",
			"config --type unit":               "max_restart 2",
			"rules list":                       "home",
			"policy list --output-format json": `"applies-to":["unit:web@1.service"]`,
		} {
			var out, problems strings.Builder
			env := hactl.NewEnv(hactl.NodeConfig{FS: files, Node: "node1", Root: true})
			require.Zero(t, hactl.Run(t.Context(), env, hactl.Stdio{Out: &out, Err: &problems}, strings.Fields(call)), "%s\n%s", call, &problems)
			require.Contains(t, out.String(), want, call)
			require.Empty(t, strings.TrimPrefix(problems.String(), neverStarted), call)
		}

		refusals, err := files.Read(t.Context(), ha.RefusalsFile(ha.UnitType, "node2"))
		require.NoError(t, err)
		require.Contains(t, string(refusals), "web@1.service does not exist")
		for _, node := range []string{"node1", "node2"} {
			_, answer, _ := strings.Cut(keys["/pveha/answer/"+node], " ")
			var f finding
			require.NoError(t, json.Unmarshal([]byte(answer), &f))
			released.Again(t, []byte(answer), f)
		}
	})
}

// In the dump node1 owns all services, node2 refuses one address, and node3 is a witness.
func TestReleasedAddressesAndWitness(t *testing.T) {
	hactl.AllowUnits()
	released.Files(t, "etcd/keys-addresses.json", func(t *testing.T, dump []byte) {
		url := etcdtest.Embedded(t, 0)
		etcdtest.Load(t, url, dump)
		files := etcdstore.Open(etcdstore.Config{Node: "node1", Endpoints: func() []string { return []string{url} }, Patience: await.Limit})
		defer files.Close()

		node := owner.Node{Name: "node1", Files: files}
		owners, err := node.Services(t.Context(), ha.AddressType)
		require.NoError(t, err)
		require.Equal(t, map[string]string{"192.0.2.10/24": "node1", "2001:db8::10/64%eth0": "node1"}, owners)
		require.Equal(t, "it is in the network of no interface", node.Refusal(t.Context(), "ip:192.0.2.10/24", "node2"))
		_, witnesses, err := files.Machines(t.Context())
		require.NoError(t, err)
		require.Equal(t, map[string]bool{"node3": true}, witnesses)

		for call, parts := range map[string][]string{
			"config --type ip":                  {"ip:192.0.2.10/24", "ip:2001:db8::10/64%eth0"},
			"rules config --output-format json": {"ip:192.0.2.10/24,unit:web.service"},
			"policy list --output-format json":  {`"http":"http://192.0.2.10/up"`, `"max-crashes":5`, `"silence":20`, `"tcp":"5432"`, "ip:192.0.2.10/24"},
		} {
			var out, problems strings.Builder
			env := hactl.NewEnv(hactl.NodeConfig{FS: files, Node: "node1", Root: true})
			require.Zero(t, hactl.Run(t.Context(), env, hactl.Stdio{Out: &out, Err: &problems}, strings.Fields(call)), "%s\n%s", call, &problems)
			require.Empty(t, problems.String(), call)
			for _, part := range parts {
				require.Contains(t, out.String(), part, call)
			}
		}
	})
}

// Other nodes read a finding, and the administrator's program reads a notification.
func TestReleasedJSONKeys(t *testing.T) {
	released.Offered(t, "etcd-json.txt", slices.Concat(
		released.Keys[finding]("answer"),
		released.Keys[notify.Message]("notification"),
		released.Keys[nodestate.FenceNotification]("data of a fence notification"),
		released.Keys[crm.Notice]("data of another notification"),
	))
}
