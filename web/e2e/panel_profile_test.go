//go:build e2e

package e2e

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPanelsChooseTheWatchdogProfile(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t)
	const route = fenceConfig + "/watchdog-profile"
	type plan struct {
		Stored string
		Reboot []string
	}
	state := func(query ...string) plan { return decode[plan](t, c.client(t, auditor).get(route, query...)) }
	c.eventually("the reports of all nodes", func() (bool, error) { return len(state("profile=fast").Reboot) == len(nodeNames), nil })
	requireRefusal(t, c.client(t, root).put(route, "profile=fast"), http.StatusBadRequest, "Parameter verification failed")
	require.Equal(t, "default", state().Stored)

	b := c.browser(t, root)
	b.openFencingTab("Status")
	b.click(button("Watchdog profile"))
	b.await(rows("profile-nodes", "node2", "106 s → 53 s", "68 s → 23 s", "At the next boot"))
	b.await(notice("warning", "node2 has"))
	require.True(t, b.isDisabled(submitButton))
	b.screenshot("watchdog-profile")
	b.click(field("accept"))
	b.click(submitButton)
	b.await(dialog.containing("The watchdog profile is stored"))
	b.await(notice("good", "Nothing blocks this plan"))
	b.screenshot("watchdog-profile-reboot")
	b.click(cancelButton)
	require.Equal(t, plan{Stored: "fast", Reboot: nodeNames}, state())

	b.open("hago-health")
	b.await(rows("findings", "watchdog-profile", "not in use on node1, node2, node3"))
	b.openFencingTab("Status")
	b.click(button("Watchdog profile"))
	b.await(notice("note", "The cluster has the fast profile"))
	b.choose("profile", "Default")
	b.await(rows("profile-nodes", "node2", "In use"))
	b.submit()
	require.Equal(t, plan{Stored: "default", Reboot: []string{}}, state())
	require.Empty(t, c.reboots())
}
