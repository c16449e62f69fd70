package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/testbed/kit/released"
)

// pve-ha-go-web is a package of its own, so it may be of an earlier release.
func TestReleasedWebLoadStatus(t *testing.T) {
	released.Files(t, "web-load-status", func(t *testing.T, stored []byte) {
		w := healthy(t)
		webWith(webRecords+"pveproxy", string(stored))(w)
		require.Contains(t, w.report().Findings[0].Text, "pveproxy cannot add the panels to the page: the template has changed")
	})
}

func TestReleasedReportReachesOtherNodes(t *testing.T) {
	released.Files(t, "lrm_status-report", func(t *testing.T, stored []byte) {
		status, err := ha.ParseLRMStatus("lrm_status", stored)
		require.NoError(t, err)
		w := healthy(t)
		reports("node2", status.Fitness.Report)(w)
		found := firstOf(w.report().Findings, "run-full")
		require.Equal(t, []string{"node2"}, found.Nodes)
		require.Contains(t, found.Text, "node2 cannot start guests")
	})
}

// This also requires that the same doubt keeps its digest.
func TestReleasedRisksSupplyEvidence(t *testing.T) {
	released.Files(t, "go-risks-evidence.cfg", func(t *testing.T, stored []byte) {
		const doubt = "might not start on node3: usb0 is a device of its own node"
		for name, change := range map[string]func(*world){
			"a doubt": func(w *world) {
				w.problems = []whatif.Problem{{Kind: whatif.Unsure, SID: "vm:102", Node: "node3", Text: doubt}}
			},
			"the Perl stack": func(w *world) { w.perl("node2") },
		} {
			w := healthy(t)
			change(w)
			require.Equal(t, ProtectionUnknown, w.report().Protection.State, name)
			accepted(string(stored))(w)
			require.Equal(t, Protected, w.report().Protection.State, name)
		}
	})
}
