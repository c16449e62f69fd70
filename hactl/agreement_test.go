package hactl_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/exposition"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
)

// textExporter encodes the metrics without starting a program.
type textExporter struct{ cli.Exporter }

func (textExporter) Encode(_ context.Context, families []exposition.Family, format exposition.Format) ([]byte, error) {
	return exposition.Encode(families, format)
}

// All reports start from one snapshot, so they agree on whether the LRM of node2 works.
func TestReportsAgreeOnLRM(t *testing.T) {
	for name, c := range map[string]struct {
		statusAge, clockBehind int64
		alive                  bool
	}{
		"recent status":                   {statusAge: 5, alive: true},
		"old status":                      {statusAge: 90},
		"recent status, clock far behind": {statusAge: 5, clockBehind: 3600, alive: true},
		"old status, clock far behind":    {statusAge: 90, clockBehind: 3600},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.service("vm:101", "node1", "memory: 512")
			s.service("vm:103", "node3", "memory: 512") // goes to node2, unless that cannot start it
			usageAt := func(epoch int64) string { return fmt.Sprintf("pve-node-9.0/node2:100::%d:", epoch) }
			clock := s.now.Unix() - c.clockBehind
			s.usage = strings.Replace(s.usage, usageAt(s.now.Unix()), usageAt(clock), 1)
			s.lrms["node2"].Timestamp = ha.Epoch(clock - c.statusAge)

			says := func(command, text string) bool {
				out, _ := s.run(command)
				return strings.Contains(strings.Join(strings.Fields(out), " "), text)
			}
			require.Equal(t, c.alive, !says("status", "lrm node2 (old timestamp - dead?"), "status")
			require.Equal(t, c.alive, !says("status --check", "LRM is silent: node2"), "status --check")
			require.Equal(t, c.alive, !says("doctor", "the LRM of node2 has not written its status"), "doctor")
			require.Equal(t, c.alive, says("metrics", `pveha_lrm_up{cluster="lab",id="node/node2"} 1`), "metrics")
			require.Equal(t, c.alive, says(failNode3+" --json", `"to": "node2"`), "simulate")

			require.Equal(t, c.clockBehind > 0, says("doctor", "the clock of node2 is about 60 minutes behind"))
			require.Equal(t, c.clockBehind > 0, says("status --check", "clock is behind: node2"))
		})
	}
}
