package hactl_test

import (
	"context"
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/pve"
	"pveha/hactl"
	"pveha/hactl/historyquery"
	"pveha/hactl/internal/cli"
	"pveha/hactl/report"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif/whatiftest"
	"pveha/internal/history"
	"pveha/node/recorder"
)

var patternNull = regexp.MustCompile(`(?:"([^"]*)":)?null\b`)

func TestCommandsPrintNoNullLists(t *testing.T) {
	s := newSite(t)
	s.service("vm:100", "node1", "scsi0: ceph:a")
	s.service("ct:200", "node2", "rootfs: ceph:b")
	cfg, clock, _ := s.answers().Config(t)
	recorder.Open(recorder.Config{Dir: s.record, Source: history.Source("node1/lrm"), Now: clock.Now}).Close()
	call := func(args []string, format ...string) (stdout, stderr string, exit int) {
		env := hactl.PrintingLab(args[0])
		env.History = &historyquery.Machine{Node: "node1", Dir: s.record, Clock: clock, Peers: func(context.Context) ([]historyquery.Peer, error) { return nil, nil }}
		env.NewPredictor = func(context.Context, *snapshot.Snapshot) (cli.Predictor, error) {
			master, err := pve.New(pve.Config{Config: cfg, OnlyKnownAgents: true})
			require.NoError(t, err)
			t.Cleanup(master.Close)
			return whatiftest.Take(master)
		}
		if args[0] == "report" {
			env.Report = &report.Machine{} // without patience, it runs no program
			args = []string{"report", filepath.Join(t.TempDir(), "report.tar.gz")}
		}
		var out, problems strings.Builder
		exit = hactl.Run(t.Context(), env, hactl.Stdio{Out: &out, Err: &problems}, slices.Concat(args, format))
		return out.String(), problems.String(), exit
	}
	for _, c := range hactl.PrintingCalls() {
		t.Run(strings.Join(c.Args, " "), func(t *testing.T) {
			line, problems, exit := call(c.Args, "--output-format", "json")
			require.NotContains(t, problems, "Unknown option")
			if exit == cli.ExitFailed {
				require.True(t, c.MayRefuse, problems)
				require.Empty(t, line)
				return
			}
			require.True(t, json.Valid([]byte(line)), line)
			require.Regexp(t, `^(\{"version":1,.*\}|\[.*\])\n$`, line)
			for _, null := range patternNull.FindAllStringSubmatch(line, -1) {
				require.Contains(t, []string{"master", "fencing", "score"}, null[1], "only these are no lists: %s", line)
			}
			pretty, _, same := call(c.Args, "--json")
			require.Equal(t, exit, same)
			require.True(t, json.Valid([]byte(pretty)), pretty)
			yaml, _, same := call(c.Args, "--output-format", "yaml")
			require.Equal(t, exit, same)
			require.Regexp(t, `^---\s`, yaml)
			_, _, same = call(c.Args)
			require.Equal(t, exit, same, "the format does not change the exit status")
		})
	}
}
