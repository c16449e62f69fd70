package hactl

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/released"
)

// labOf93 is a cluster of Proxmox VE 9.3 whose master is of the Perl stack.
func labOf93() *Memory {
	m := lab()
	m.Versions = map[string]string{"node1": "9.3.1", "node2": "9.3.1", "node3": "9.3.1"}
	return m
}

func withOptions(sid, options string) string {
	return `{"node":"node2","options":{` + options + `},"sid":"` + sid + `","task":"migrate"}` + "\n"
}

func TestOptionsOfAMigrationInEveryForm(t *testing.T) {
	on, off := withOptions("vm:100", `"with-conntrack-state":1`), withOptions("vm:100", `"with-conntrack-state":0`)
	for call, queued := range map[string]string{
		"vm:100 node2 --with-conntrack-state 1":                        on,
		"vm:100 node2 --with-conntrack-state":                          on,
		"vm:100 node2 --with-conntrack-state=":                         on,
		"100 node2 -WITH=yes":                                          on,
		"--w true vm:100 --resource-type vm node2":                     on,
		"vm:100 node2 --with-conntrack-state 0":                        off,
		"vm:100 node2 --with-conntrack-state=off":                      off,
		"vm:100 node2 --with-conntrack-state --with-conntrack-state 0": off,
		"vm:100 node2 --with-conntrack-state --skip-config-check no":   withOptions("vm:100", `"skip-config-check":0,"with-conntrack-state":1`),
		"ct:200 node2 --skip-config-check 1":                           withOptions("ct:200", `"skip-config-check":1`),
		"200 node2 --resource-type ct":                                 "migrate ct:200 node2\n",
		"vm:100 node2":                                                 "migrate vm:100 node2\n",
	} {
		for _, command := range []string{"migrate ", "crm-command migrate "} {
			m := labOf93()
			require.Equal(t, answer{}, m.call(strings.Fields(command+call)...), call)
			require.Equal(t, queued, m.Files[store.CommandsFile], call)
		}
	}
}

func TestOptionsOfAMigrationThatAreRefused(t *testing.T) {
	for call, problem := range map[string]string{
		"migrate ct:200 node2 --with-conntrack-state 1":  "with-conntrack-state: a resource of type 'ct' does not have this option\n",
		"migrate 200 node2 --with-conntrack-state 0":     "with-conntrack-state: a resource of type 'ct' does not have this option\n",
		"migrate vm:100 node2 --resource-type ct":        "resource-type: resource 'vm:100' is not of type 'ct'\n",
		"migrate vm:100 node2 --resource-type qemu":      "resource-type: value 'qemu' does not have a value in the enumeration 'ct, vm'\n",
		"migrate vm:100 node2 --skip-config-check maybe": "400 unable to parse boolean option\n",
		"relocate vm:100 node2 --with-conntrack-state 1": "Unknown option: with-conntrack-state\n",
		"relocate vm:100 node2 --skip-config-check 0":    "Unknown option: skip-config-check\n",
		"relocate vm:100 node2 --resource-type vm":       "Unknown option: resource-type\n",
	} {
		m := labOf93()
		a := m.call(strings.Fields(call)...)
		require.Equal(t, cli.ExitFailed, a.exit, call)
		require.Contains(t, a.stderr, problem, call)
		require.NotContains(t, m.Files, store.CommandsFile, call)
	}
}

func TestMigrateOptionsArePassedOnAndDocumented(t *testing.T) {
	help, man := lab().call("help", "migrate").stdout, strings.ReplaceAll(ManPage(), `\-`, "-")
	line := "ha-manager migrate vm:100 node2 --"
	env := map[string]string{"COMP_LINE": line, "COMP_POINT": "99"}
	proposed := lab().callIn(t.Context(), Stdio{Getenv: func(name string) string { return env[name] }}, "bashcomplete", "ha-manager", "--", "node2").stdout
	own := slices.DeleteFunc(program.Lookup("crm-command migrate").OptionNames(), func(name string) bool {
		return program.Lookup("crm-command relocate").Option(name) != nil
	})
	require.Equal(t, slices.Compact(slices.Sorted(slices.Values(slices.Concat(ha.GuestOptions["vm"], ha.GuestOptions["ct"], []string{"resource-type"})))), own)
	for _, name := range own {
		for _, text := range []string{help, man, proposed} {
			require.Contains(t, text, "--"+name)
		}
	}
}

// The files of the masters differ as in their sources. Those of pve-ha-go sort the keys; with "promises: 0" our
// release 0.9.0 writes none of its own.
func TestCommandHasAFormThatTheMasterCanRead(t *testing.T) {
	const (
		nodes    = `"master_node":"node2","node_status":{"node1":"online","node2":"online"},`
		entry    = `"service_status":{"vm:100":{"node":"node1","running":1,"state":"started","uid":"a"}},`
		copied   = `"service_status":{"vm:100":{"uid":"a","cmd":["migrate","node3",{}],"state":"freeze","node":"node1"}},`
		now      = `"timestamp":1795296549`
		perl     = `{` + entry + nodes + now + `}`
		silent   = `{` + nodes + entry + now + `}`
		timeouts = `{` + nodes + `"promise":92,` + entry + now + `}`
		records  = `{` + nodes + `"proofs":{},` + entry + now + `}`

		earlier = "the master on node 'node2' runs a release of pve-ha-go that does not know options of a migration"
		nobody  = "there is no active master, and the next one may not know options of a migration"
		older   = "the master on node 'node2' has pve-manager 9.2.30, and options of a migration came with 9.2.31"
	)
	for name, test := range map[string]struct {
		manager, lrm, version string
		age                   time.Duration
		uncertainty           string
	}{
		"Perl 9.3":                         {manager: perl, version: "9.3.1"},
		"the first Perl that can":          {manager: perl, version: "9.2.31"},
		"the last Perl that cannot":        {manager: perl, version: "9.2.30", uncertainty: older},
		"Perl, release unknown":            {manager: perl, uncertainty: "the release of the master on node 'node2' is not known"},
		"old Perl beside our LRM":          {manager: perl, lrm: `"release":"5.2.8",`, version: "9.2.30", uncertainty: older},
		"pve-ha-go on 9.3":                 {manager: records, lrm: `"release":"5.2.8",`, version: "9.3.1"},
		"pve-ha-go on 8":                   {manager: records, lrm: `"release":"5.2.8",`, version: "8.4.1"},
		"ours, packages unknown":           {manager: records, lrm: `"release":"5.2.8",`},
		"a later one of ours":              {manager: records, lrm: `"release":"5.10.0",`, version: "9.3.1"},
		"ours beside the Perl LRM":         {manager: records, version: "9.3.1", uncertainty: earlier},
		"0.9 on 8":                         {manager: timeouts, lrm: `"release":"5.2.5",`, version: "8.4.1", uncertainty: earlier},
		"0.9":                              {manager: timeouts, lrm: `"promise":92,`, version: "9.3.1", uncertainty: earlier},
		"0.9 with an idle LRM":             {manager: timeouts, version: "9.3.1", uncertainty: earlier},
		"0.9 without promises":             {manager: silent, version: "9.3.1", uncertainty: earlier},
		"0.9 with an entry that it copies": {manager: `{` + nodes + copied + now + `}`, version: "9.3.1", uncertainty: earlier},
		"Perl with such an entry":          {manager: `{` + copied + nodes + now + `}`, version: "9.3.1"},
		"no status":                        {version: "9.3.1", uncertainty: nobody},
		"no master":                        {manager: `{}`, version: "9.3.1", uncertainty: nobody},
		"a dead master":                    {manager: perl, version: "9.3.1", age: time.Minute, uncertainty: nobody},
	} {
		t.Run(name, func(t *testing.T) {
			m := labOf93() // the other nodes do not count
			m.Time, m.Versions["node2"] = m.Time.Add(test.age), test.version
			m.Files[store.ManagerStatusFile] = test.manager
			m.Files[store.LRMStatusFile("node2")] = `{` + test.lrm + `"mode":"active","results":{},"state":"active",` + now + `}`
			want, queued := answer{}, withOptions("vm:100", `"skip-config-check":0,"with-conntrack-state":1`)
			if test.uncertainty != "" {
				want.stderr = "migration requested without skip-config-check=0, with-conntrack-state=1: " + test.uncertainty + "\n"
				queued = "migrate vm:100 node2\n"
			}
			require.Equal(t, want, m.call("migrate", "vm:100", "node2", "--skip-config-check", "0", "--with-conntrack-state", "1"))
			require.Equal(t, queued, m.Files[store.CommandsFile])
			_, err := ha.ParseCommand(queued)
			require.NoError(t, err)
		})
	}
}

func TestReleasedMasterIsKnownWithoutItsOwnKeys(t *testing.T) {
	released.Files(t, "manager_status", func(t *testing.T, stored []byte) {
		text := regexp.MustCompile(`"promise":\d+,|"proofs":\{\},`).ReplaceAll(bytes.TrimSpace(stored), nil)
		status, err := ha.ParseManagerStatus("manager_status", text)
		require.NoError(t, err)
		require.Zero(t, status.Promise)
		m := labOf93()
		m.Time, m.Files[store.ManagerStatusFile] = time.Unix(int64(status.Timestamp), 0), string(text)
		require.Contains(t, m.call("migrate", "vm:100", "node2", "--skip-config-check").stderr, "runs a release of pve-ha-go that does not know")
	})
}

func TestWaitFindsItsCommandInEitherForm(t *testing.T) {
	for _, m := range []*Memory{lab(), labOf93()} {
		polls := 0
		m.OnSleep = func() {
			polls++
			if polls == 2 {
				delete(m.Files, store.CommandsFile)
				m.Files[store.ManagerStatusFile] = managerJSON(m.Time, `"vm:100":{"node":"node2","state":"started","running":1,"uid":"b"}`)
			}
		}
		a := m.call("migrate", "vm:100", "node2", "--with-conntrack-state", "--wait")
		require.Zero(t, a.exit, a.stderr)
		require.Equal(t, "[   0 s] the CRM has not taken the command yet\n[   0 s] vm:100: started on node1\n[   2 s] vm:100: started on node2\n", a.stdout)
	}
}
