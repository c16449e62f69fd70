package hactl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/internal/version"
	"pveha/testbed/kit/golden"
)

// soundLab is the lab with an LRM on each node, of which one is of the Perl stack.
func soundLab() *Memory {
	m := lab()
	for _, node := range m.NodeNames {
		lrm := ha.LRMStatus{State: ha.LRMWaitForAgentLock, Mode: ha.ModeActive, Timestamp: ha.Epoch(testTime.Unix())}
		if node != "node3" {
			lrm.Release = "5.2.8"
		}
		m.Files[store.LRMStatusFile(node)] = string(lrm.Encode())
	}
	return m
}

// narrow is a terminal of 60 columns.
type narrow struct{}

func (narrow) Keys() (<-chan byte, func(), error) { return nil, func() {}, nil }

func (narrow) Size() (columns, rows int) { return 60, 24 }

func TestDoctorSession(t *testing.T) {
	m := soundLab()
	var session strings.Builder
	run := func(stdio Stdio, calls ...string) {
		for _, call := range calls {
			a := m.callIn(t.Context(), stdio, strings.Fields(call)...)
			fmt.Fprintf(&session, "$ ha-manager %s\n%s[error]\n%s[exit %d]\n\n", call, a.stdout, a.stderr, a.exit)
		}
	}
	run(Stdio{}, "doctor", "doctor --all", "doctor --json --skip other-stack", "doctor --skip soft-dog")
	m.Files[store.RulesFile] = "node-affinity: home\n\tnodes node1\n\tresources vm:100\n\tdisable 0\n"
	run(Stdio{}, "doctor", "doctor --skip misleading-line,other-stack")
	m.Files[store.ManagerStatusFile] = managerJSON(testTime, `"vm:100":{"node":"node1","state":"error"},"vm:101":{"node":"node2","state":"error"}`)
	run(Stdio{}, "doctor", "doctor --json")
	m.HasQuorum, m.Offline = false, []string{"node2", "node3"}
	run(Stdio{Terminal: narrow{}}, "doctor")
	golden.Golden(t, "testdata/doctor.txt", []byte(strings.ReplaceAll(session.String(), version.Number, "VERSION")))
}

func TestDoctorGivesNoAllClearWithoutTheSimulation(t *testing.T) {
	env := soundLab().Env()
	env.NewPredictor = func(context.Context, *snapshot.Snapshot) (cli.Predictor, error) {
		return nil, errors.New("no statistics")
	}
	var out strings.Builder
	require.Equal(t, 3, Run(t.Context(), env, Stdio{Out: &out, Err: io.Discard}, []string{"doctor"}))
	require.Regexp(t, `^unknown no-answer: it is not known what the loss of a node would cause: .*no statistics.*\n$`, out.String())
}

func TestDoctorAsksNoFenceDevice(t *testing.T) {
	m := fencedLab(t)
	env := m.Env()
	env.Agents = onlyDescribing{env.Agents, t}
	var out strings.Builder
	Run(t.Context(), env, Stdio{Out: &out, Err: &out}, []string{"doctor", "--json"})
	require.Contains(t, out.String(), "node 'node3' has no device")
	require.NotContains(t, out.String(), "secret")
}

type onlyDescribing struct {
	cli.Agents
	t *testing.T
}

func (a onlyDescribing) Status(context.Context, hacfg.FenceCommand, ha.Seconds) fence.Answer {
	a.t.Error("a device was asked")
	return fence.Answer{}
}
