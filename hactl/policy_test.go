package hactl

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/hactl/internal/cli"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/golden"
)

const (
	policyFile = store.PoliciesFile
	database   = "nodes/node1/qemu-server/100.conf"
)

// policyLab is lab with the configurations of the guests, and a pve-ha-go master.
func policyLab() *Memory {
	m := lab()
	maps.Copy(m.Files, map[string]string{
		database:                           "agent: 1\nsmbios1: uuid=100\ntags: db;prod\n",
		"nodes/node2/qemu-server/101.conf": "smbios1: uuid=101\ntags: prod\n",
		"nodes/node3/qemu-server/102.conf": "smbios1: uuid=102\n",
		"nodes/node3/lxc/200.conf":         "hostname: alone\n",
		"datacenter.cfg":                   "registered-tags: prod\n",
		"ha/manager_status":                string((&ha.ManagerStatus{MasterNode: "node1", Timestamp: ha.Epoch(testTime.Unix()), Proofs: &ha.Proofs{}}).Encode()),
	})
	return m
}

func (m *Memory) must(t *testing.T, call string, more ...string) answer {
	t.Helper()
	a := m.call(append(strings.Fields(call), more...)...)
	require.Zero(t, a.exit, "%s\n%s", call, a.stderr)
	return a
}

// appliesTo returns the services of each policy, as a program reads them.
func (m *Memory) appliesTo(t *testing.T, options string) map[string]string {
	t.Helper()
	var rows []struct {
		Policy string
		To     []string `json:"applies-to"`
	}
	require.NoError(t, json.Unmarshal([]byte(m.must(t, "policy list --output-format json "+options).stdout), &rows))
	all := map[string]string{}
	for _, row := range rows {
		all[row.Policy] = strings.Join(row.To, " ")
	}
	return all
}

func TestPolicyCommands(t *testing.T) {
	m := policyLab()
	m.Files["nodes/node2/lrm_status"] = `{"state":"active","mode":"active","timestamp":1795296549}`
	var all strings.Builder
	for _, call := range []string{
		"policy list",
		"policy add order shop --services 200,vm:101,101 --after 100 --ready agent",
		"policy add health alive --tag prod --comment watched",
		"policy add retry again --all --pause 30",
		"policy add retry few --services 100 --tries 3 --disable",
		"policy list",
		"policy list --type health --output-format json",
		"policy set alive --all --delete comment --dry-run --silence 200",
		"policy remove few",
	} {
		a := m.must(t, call)
		fmt.Fprintf(&all, "# %s\n%s%s", call, a.stdout, a.stderr)
		for line := range strings.Lines(a.stdout + a.stderr) {
			require.True(t, len(line) <= 81 || strings.HasSuffix(call, "json"), line)
		}
	}
	golden.Golden(t, "testdata/policy.txt", []byte(all.String()+"# the file\n"+m.Files[policyFile]))
	require.Equal(t, map[string]string{"shop": "ct:200 vm:101", "again": "ct:200 vm:100 vm:101"}, m.appliesTo(t, "--resource 200"))
	require.Equal(t, answer{}, m.call("lint"), "the command writes nothing that lint objects to")
}

func TestPolicyRefusals(t *testing.T) {
	m := policyLab()
	m.must(t, "policy add order shop --services 101 --after 100")
	m.must(t, "policy add order back --services 100 --after 101 --disable")
	m.must(t, "policy add retry again --all --pause 90")
	m.Files["ha/resources.cfg"] += "vm: 999\n"
	for call, want := range map[string]string{
		"add retry more":                             "policy 'more': it needs exactly one of 'services', 'tag', 'pool' and 'all'",
		"add retry more --all --tag prod":            "it needs exactly one of",
		"add retry shop --all":                       "policy 'shop' already defined",
		"add retry more --services 102":              "vm:102 is not an HA resource",
		"add retry more --services ct:100":           "ct:100 is not an HA resource",
		"add retry more --services 555":              "VM/CT 555 does not exist",
		"add retry more --services vm:999":           "resource 'vm:999' has no guest",
		"add retry more --services vm:100@0123abcd":  "is not an HA resource",
		"add retry more --tag db":                    "\n  pvesh set /cluster/options --registered-tags 'prod;db'\n",
		"add retry more --tag Prod":                  "the tag 'Prod' is not registered",
		"add retry more --tag a'b":                   "is not one tag",
		"add retry more --all --silence 200":         "silence: property is not defined in schema",
		"add health more --all --silence 119":        "property 'silence': value must have a minimum value of 120",
		"add order more --services 100 --after 101":  "that would be a dependency cycle: vm:100, vm:101 would wait for each other",
		"add order more --services 200 --after 200":  "ct:200 would wait for itself",
		"add order more --all --after 101 --dry-run": "would be a dependency cycle",
		"set back --disable 0":                       "would be a dependency cycle",
		"set again --max-pause 89":                   "'max-pause' of 89 s is below 'pause' of 90 s",
		"set again --silence 200":                    "the type retry has no property 'silence'",
		"set shop --delete services":                 "it needs exactly one of",
		"set again --tries 1 --digest abc":           "detected modified configuration",
		"remove again --digest abc":                  "detected modified configuration",
		"set gone --all":                             "update policy failed: no such policy 'gone'",
		"remove gone":                                "delete policy failed: no such policy 'gone'",
	} {
		before := maps.Clone(m.Files)
		a := m.call(strings.Fields("policy " + call)...)
		require.Equal(t, cli.ExitFailed, a.exit, call)
		require.Contains(t, a.stderr, want, call)
		require.Equal(t, before, m.Files, call)
	}
	m.must(t, "policy set again --tries 1 --digest "+cfgparse.Digest([]byte(m.Files[policyFile])))

	m.Files[policyFile] = "#" + strings.Repeat("x", store.MaxFileSize-10) + "\n"
	require.Contains(t, m.call("policy", "add", "retry", "more", "--all").stderr, "pmxcfs allows 1048576")
	m.LockErr = syscall.EBUSY
	require.Contains(t, m.call("policy", "remove", "again").stderr, "busy")
	m.HasQuorum = false
	require.Contains(t, m.call("policy", "remove", "again").stderr, cli.ErrNoQuorum.Error())
}

func TestPolicyEdits(t *testing.T) {
	t.Run("cycle of an editor can be undone step by step", func(t *testing.T) {
		m := policyLab()
		m.Files[policyFile] = "order: aa\n\tservices vm:100\n\tafter vm:101,ct:200\n\norder: bb\n\tservices vm:101,ct:200\n\tafter vm:100\n"
		require.Contains(t, m.must(t, "policy set aa --after 101").stderr, "dependency cycle")
		require.Contains(t, m.call("policy", "set", "aa", "--after", "101,200").stderr, "would be a dependency cycle: ct:200, vm:100, vm:101")
		require.NotContains(t, m.must(t, "policy set aa --delete after").stderr, "cycle")
	})

	t.Run("new guest inherits nothing", func(t *testing.T) {
		m := policyLab()
		m.must(t, "policy add retry again --services 100,101,200")
		m.must(t, "policy add health alive --services 200 --command true")
		m.must(t, "policy add order shop --all --after 200")

		m.Files[database] = "smbios1: uuid=new\n"
		require.Equal(t, "ct:200 vm:101", m.appliesTo(t, "")["again"])
		require.Contains(t, m.call("lint").stdout, "/etc/pve/ha/go-policies.cfg:1: policy 'again' names vm:100, but the guest with that ID is another")
		m.must(t, "policy set again --tries 2")
		require.Equal(t, "ct:200 vm:101", m.appliesTo(t, "")["again"], "only a new list binds anew")
		m.must(t, "policy set again --services 100,101,200")
		require.Equal(t, "ct:200 vm:100 vm:101", m.appliesTo(t, "")["again"])

		before := m.Files[policyFile]
		require.Equal(t, cli.ExitFailed, m.call("add", "ct:200").exit)
		require.Equal(t, before, m.Files[policyFile], "it was refused")
		require.Equal(t, answer{}, m.call("remove", "vm:101", "--purge", "0"))
		require.NotContains(t, m.Files[policyFile], "vm:101")

		m.Files["ha/resources.cfg"] = "vm: 100\n" // as the web interface leaves it
		require.Equal(t, answer{}, m.call("add", "ct:200"))
		mark := guest.ParseTraits([]byte(m.Files[database])).Mark
		require.Equal(t, "retry: again\n\tservices vm:100@"+mark+"\n\ttries 2\n\norder: shop\n\tall 1\n\n", m.Files[policyFile])
	})

	t.Run("command of a policy stays as it is", func(t *testing.T) {
		const command = `test "$(date +%s)" != '%41' && grep -q größe /etc/x # ` + "\x1b[2J"
		m := policyLab() // its locale is C
		m.must(t, "policy add health alive --services 200 --command", command)
		file, problems := hacfg.ParsePolicies("", []byte(m.Files[policyFile]))
		require.Empty(t, problems)
		require.Equal(t, command, file.List[0].Command)
		var rows []struct{ Command string }
		require.NoError(t, json.Unmarshal([]byte(m.must(t, "policy list --output-format json").stdout), &rows))
		require.Equal(t, command, rows[0].Command)
		require.NotContains(t, m.must(t, "policy list").stdout, "\x1b")
		require.Contains(t, m.call("policy", "set", "alive", "--command", "true\n\tall 1").stderr, "'command' has to be one line")
	})

	t.Run("no call about policies goes to the Perl command", func(t *testing.T) {
		for _, call := range []string{"policy", "policy show", "policy add probe web --all", "policy set web --port 80", "help policy", "help policy show"} {
			newer := &perlCommand{version: "5.9"}
			HandOver(newer, strings.Fields(call))
			require.Empty(t, newer.calls, call)
		}
	})

	t.Run("change of a policy warns of old nodes and of guests that cannot move", func(t *testing.T) {
		m := watchedLab(func(c watched) {
			c.Files["storage.cfg"] = "nfs: nas\n"
			c.Files["nodes/node1/qemu-server/100.conf"] = "scsi0: nas:100/vm-100-disk-0.raw\n"
			c.Files["nodes/node2/lxc/200.conf"] = "arch: amd64\n"
			for _, lrm := range c.lrm {
				lrm.Boot = "b"
			}
			c.lrm["node3"].Conditions = ha.Conditions{}
			c.lrm["node3"].Guests = map[ha.SID]ha.Presence{}
		})
		said := func(call string) string {
			a := m.call(strings.Fields(call)...)
			require.Zero(t, a.exit, a.stderr)
			return strings.Join(strings.Fields(a.stdout+a.stderr), " ")
		}
		require.NotRegexp(t, "older|moved", said("policy add health alive --all"))
		for _, call := range []string{"policy set alive --move-after 30", "policy list"} {
			text := said(call)
			require.Contains(t, text, "pve-ha-go on node3 seems to be older than 0.19, and ignores the whole policy 'alive' because of 'move-after'")
			require.Contains(t, text, "vm:100 cannot be moved after the loss of storage 'nas': the stop cannot be verified while a hard NFS mount hangs")
		}
	})
}

// spoiled is a cluster whose policy file cannot be read, or cannot be written.
type spoiled struct {
	*Memory
	read error
}

func (s spoiled) Read(ctx context.Context, name string) ([]byte, error) {
	if name == policyFile && s.read != nil {
		return nil, s.read
	}
	return s.Memory.Read(ctx, name)
}

func (s spoiled) Write(ctx context.Context, name string, data []byte) error {
	if name == policyFile {
		return syscall.ENOSPC
	}
	return s.Memory.Write(ctx, name, data)
}

func TestAddAndRemoveDoNotDependOnThePolicyFile(t *testing.T) {
	for _, read := range []error{nil, syscall.EIO} {
		m := policyLab()
		m.Files[policyFile] = "nonsense\n\nretry: again\n\tservices vm:100,vm:102\n"
		env := m.Env()
		env.Cluster, env.Editor = spoiled{m, read}, spoiled{m, read}
		var out strings.Builder
		require.Zero(t, Run(t.Context(), env, Stdio{Out: &out, Err: &out}, []string{"remove", "100"}))
		require.Zero(t, Run(t.Context(), env, Stdio{Out: &out, Err: &out}, []string{"add", "102"}))
		require.Empty(t, out.String())
		require.Equal(t, "vm: 101\n\nct: 200\n\nvm: 102\n\n", m.Files["ha/resources.cfg"])
	}
	m := policyLab()
	m.must(t, "remove 100")
	require.NotContains(t, m.Files, policyFile)
}
