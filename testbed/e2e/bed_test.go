//go:build e2e

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// All other tests rely on this: a guest that runs twice is detected, and a node whose
// watchdog is not fed is reset.
func TestBedNotices(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1"})
	_, err := c.Node("n2").Run("sh", "-c", "setsid /usr/bin/qemu-system-standin -id 100 -pidfile /run/elsewhere.pid >/dev/null 2>&1 &")
	require.NoError(t, err)
	c.eventually("a violation in the ledger", func() (bool, error) {
		violations, err := c.Ledger.Violations()
		return len(violations) == 1 && violations[0].Guest == "vm:100" && violations[0].Node == "n2", err
	})

	// watchdog-mux is suspended, which the daemons cannot notice.
	frozen := time.Now()
	c.run("n1", "systemctl", "kill", "-s", "STOP", "watchdog-mux")
	c.eventually("reset", func() (bool, error) { return !c.Node("n1").On(), nil })
	c.wasReset("n1", frozen)
	require.True(t, c.Node("n2").On())
}

// After a power cut at any moment of a boot, no process is left. The check at the end
// of the test would find it.
func TestBedCutsABoot(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1"})
	node := c.Node("n3")
	for i := range 20 {
		node.PowerCut()
		go func() { _ = c.Boot("n3") }() // it cannot succeed
		c.eventually("n3 has power", func() (bool, error) { return node.On(), nil })
		time.Sleep(time.Duration(i) * 5 * time.Millisecond) // each cut comes later than the previous one
	}
	node.PowerCut()
	require.NoError(t, c.Boot("n3"))
}

// A report must come, and tell the cause, also from nodes that are off or hang.
func TestBedReportsWhyTestHangs(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1"})
	c.Node("n3").PowerCut()
	c.run("n1", "systemctl", "kill", "-s", "STOP", "--kill-who=main", "pve-ha-lrm")
	c.run("n2", "systemd-run", "--no-block", "--unit=never-ready", "--service-type=oneshot", "sleep", "infinity")

	parts := map[string]string{}
	for part := range strings.SplitSeq(c.Report(), "\n---- ") {
		title, text, _ := strings.Cut(part, "\n")
		parts[title] = text
	}
	for title, wants := range map[string][]string{
		"ledger":                             {`vm:100 \w+ on n1`},
		"n1: status files":                   {`"master_node"`, `nodes/n1/lrm_status: .*"mode":"active"`, `ha_agent_n1_lock: refreshed at`},
		"n1: processes":                      {` T .*pve-ha-lrm start`},
		"n1: journal":                        {`systemd\[1\]: Started`, `starting service vm:100`},
		"n1: goroutines":                     {`pveha/lrm\.\(\*LRM\)\.Iterate`, `pveha/crm\.\(\*CRM\)\.Iterate`, `pveha/watchdogmux\.`},
		"n2: jobs and failed units":          {`never-ready.service +start +running`},
		"n3":                                 {`power on: false`},
		"n3: journal":                        {`starting server`},
		"goroutines of the test environment": {`fusemount`},
	} {
		for _, want := range wants {
			require.Regexp(t, want, parts[title], title)
		}
	}
}
