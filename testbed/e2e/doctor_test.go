//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"pveha/hactl/doctor"
)

// diagnoses waits until "ha-manager doctor" on a node finds just these things, apart from notes.
// The nodes have one link.
func (c *cluster) diagnoses(node string, want ...string) {
	c.t.Helper()
	const call = "ha-manager doctor --skip one-link"
	c.eventually(fmt.Sprintf("the doctor of %s finds %q", node, want), func() (bool, error) {
		out, _ := c.Node(node).Run("sh", "-c", call+" --json") // it fails with a finding
		var r doctor.Report
		if err := json.Unmarshal([]byte(out), &r); err != nil {
			return false, fmt.Errorf("%w: %s", err, out)
		}
		var got []string
		for _, f := range r.Findings {
			if f.Severity != doctor.Note {
				got = append(got, f.Check)
			}
		}
		if !slices.Equal(want, slices.Compact(got)) {
			time.Sleep(time.Second / 2) // each poll starts processes
			return false, fmt.Errorf("it finds %s", out)
		}
		return true, nil
	})
	c.t.Logf("%s:\n%s", node, c.run(node, "sh", "-c", call+" --all || true"))
}
