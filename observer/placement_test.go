package observer

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// In the recording, the Perl master sends ct:200 from node1 to node2, which has vm:100.
func TestKindsOfPlacementPreferences(t *testing.T) {
	const (
		maintenanceEnds = 1795299122
		node2IsFull     = "pve-node-9.0/node2:3600::1795299090:0:4:0:0:8000:7900\n" +
			"pve-node-9.0/node3:3600::1795299090:0:4:0:0:8000:1000\n"
		guests = "pve-vm-9.0/200:60:a:running:0:1795299090:1:0:4000:500\n" +
			"pve-vm-9.0/102:60:b:running:0:1795299090:1:0:4000:400\n" +
			"pve-vm-9.0/103:60:c:running:0:1795299090:1:0:4000:400\n"
	)
	for kind, file := range map[string]struct{ name, text string }{
		"node without enough memory": {".rrd", node2IsFull + guests},
		"spread policy":              {"ha/go-policies.cfg", "spread: web\n\tservices ct:200,vm:100\n"},
	} {
		t.Run(kind, func(t *testing.T) {
			s := newStage(t)
			s.write(file.name, file.text)
			r := s.play(slices.DeleteFunc(live(t, "live-1"), func(c change) bool { return c.T > maintenanceEnds }))
			require.Equal(t, []string{kind}, kindsOf(r))
			require.Empty(t, r.Findings)
		})
	}
}
