package agent

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// warnings returns the warnings in the log.
func (j *journal) warnings() []string {
	var found []string
	for _, line := range j.text() {
		if text, ok := strings.CutPrefix(line, "warning "); ok {
			found = append(found, text)
		}
	}
	return found
}

func TestOptionsReachTheAPIIfThePluginKnowsThem(t *testing.T) {
	const (
		both   = `{"skip-config-check":0,"with-conntrack-state":true}`
		plain  = "Qemu migrate_vm force=1 node=node1 online=1 target=node-2 vmid=100 with-local-disks=1"
		native = "the HA stack sets it"
		absent = "this node does not know it"
	)
	leftOut := func(why string, names ...string) (lines []string) {
		for _, name := range names {
			lines = append(lines, fmt.Sprintf("migration option '%s' is left out - %s", name, why))
		}
		return lines
	}
	for name, c := range map[string]struct {
		sid     ha.SID
		options ha.MigrateOptions
		env     map[string]string
		call    string
		said    []string
	}{
		"a VM": {
			sid: "vm:100", options: both,
			call: "Qemu migrate_vm force=1 node=node1 online=1 skip-config-check=0 target=node-2 vmid=100 with-conntrack-state=1 with-local-disks=1",
		},
		"a container": {
			sid: "ct:200", options: both, said: leftOut(absent, "with-conntrack-state"),
			call: "LXC migrate_vm node=node1 online=0 skip-config-check=0 target=node-2 vmid=200",
		},
		"a plugin of 5.2.5": {
			sid: "vm:100", options: both, env: map[string]string{"OLD_PLUGINS": "1"}, call: plain,
			said: leftOut(absent, "skip-config-check", "with-conntrack-state"),
		},
		"null": {sid: "vm:100", options: `{"skip-config-check":null}`, call: plain, said: leftOut("it has no value", "skip-config-check")},
		"our own parameters, even if the plugin has them": {
			sid: "vm:100", env: map[string]string{"MORE_OPTIONS": "force,lock,online,skiplock,target,vmid"}, call: plain,
			options: `{"force":0,"lock":"/x","node":"node3","online":0,"sid":"vm:1","skiplock":1,"target":"node3","vmid":101}`,
			said:    leftOut(native, "force", "lock", "node", "online", "sid", "skiplock", "target", "vmid"),
		},
		"any text": {
			sid: "vm:100", env: map[string]string{"MORE_OPTIONS": "a=ü &"},
			options: `{"":1,"a=ü &":"$(x) +%41&target=n\u0000\u0000é\\","b\ndone OK\u001b":1}`,
			call:    strings.Replace(plain, "force", "a=ü &=$(x) +%41&target=n\x00\x00é\\ force", 1),
			said:    leftOut(absent, "", "b%0Adone+OK%1B"),
		},
		"more than a command line takes": {
			sid: "vm:100", options: ha.MigrateOptions(`{"long":"` + strings.Repeat("x", 200_000) + `"}`), call: plain,
			said: leftOut("it is too long", "long"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			ways(t, func(t *testing.T, w way) {
				a := newAPI(t, w, c.env)
				moved, err := a.agent.Migrate(c.sid, "node-2", true, c.options)
				require.NoError(t, err)
				require.True(t, moved)
				require.Equal(t, []string{c.call}, a.calls(t))
				require.Equal(t, c.said, a.log.warnings())
			})
		})
	}
}

func TestMoveCheck(t *testing.T) {
	t.Run("plugin checks the target", func(t *testing.T) {
		ways(t, func(t *testing.T, w way) {
			a := newAPI(t, w, map[string]string{"OLD_NODE": "node3", "WARN": "no monitor"})
			require.NoError(t, a.agent.CheckTarget("vm:100", "node-2", true))
			require.Contains(t, a.recorded(t), "plugin vm on node1 checks 100 node-2 1")
			require.Equal(t, []string{"warning no monitor"}, a.log.text())

			err := a.agent.CheckTarget("ct:200", "node3", false)
			require.EqualError(t, err, "node 'node3' runs Proxmox VE 9.2.1, keeping the guest identity requires 9.2.33 or newer - upgrade the node first")
			require.NotErrorIs(t, err, ha.ErrNoResult)
			require.Contains(t, a.recorded(t), "plugin ct on node1 checks 200 node3 0")

			t.Setenv("MISFIT", "1")
			require.ErrorIs(t, a.agent.CheckTarget("vm:100", "node3", true), ha.ErrNoAPI, "no refusal")
			require.Empty(t, a.calls(t))

			a = newAPI(t, w, map[string]string{"OLD_PLUGINS": "1"})
			require.NoError(t, a.agent.CheckTarget("ct:200", "node3", false))
			require.Empty(t, a.log.text())
		})
	})

	t.Run("check that was not made is no refusal", func(t *testing.T) {
		for script, want := range map[string]error{
			"kill -9 $$":                       ha.ErrNoResult,
			"exit 0":                           ha.ErrNoResult,
			"echo error no module; exit 3":     ha.ErrNoAPI,
			"echo task x; echo done something": nil,
		} {
			m := newMachine(t, func(cfg *Config) { cfg.Action = []string{"sh", "-c", script} })
			err := m.agent.CheckTarget("vm:100", "node2", true)
			require.ErrorIs(t, err, want, script)
			require.Equal(t, errors.Is(want, ha.ErrNoAPI), errors.Is(err, ha.ErrNoAPI), script)
		}
	})

	// dpkg replaces the files of the package one after the other. The program of a release before 0.17 answers so.
	t.Run("move with the program of an earlier release", func(t *testing.T) {
		calls := filepath.Join(t.TempDir(), "calls")
		m := newMachine(t, func(cfg *Config) {
			cfg.Action = []string{"sh", "-c", `case "$*" in
			check-target*) echo "error unknown action '$1'"; exit 2;;
			*options=*) echo "error unknown parameter '$7' of migrate"; exit 2;;
			esac; echo "$*" >>` + calls + `; echo done OK`, "guest-action"}
		})
		require.NoError(t, m.agent.CheckTarget("vm:100", "node2", true))
		moved, err := m.agent.Migrate("vm:100", "node2", true, `{"with-conntrack-state":1}`)
		require.NoError(t, err)
		require.True(t, moved)
		text, err := os.ReadFile(calls)
		require.NoError(t, err)
		require.Equal(t, "migrate vm 100 node=node1 target=node2 online=1\n", string(text))
		require.Equal(t, []string{
			"service vm:100: node 'node2' is not checked before the move - unknown action 'check-target'",
			"migration options 'with-conntrack-state=1' are left out - the program for actions is too old",
		}, m.log.warnings())
	})
}
