//go:build e2e

package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The other tests rely on this behaviour of the harness, with the stand-ins and with a real Proxmox VE.
func TestHarness(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1", "ct:200": "node2"})
	require.Equal(t, webNode, c.master())

	t.Run("users have their roles", func(t *testing.T) {
		for who, status := range map[user]int{
			root: http.StatusOK, admin: http.StatusOK, auditor: http.StatusOK, adminToken: http.StatusOK, auditorToken: http.StatusOK,
			nobody: http.StatusForbidden, anonymous: http.StatusUnauthorized,
		} {
			require.Equal(t, status, c.client(t, who).get("/cluster/ha").Status, who)
		}
		require.Contains(t, c.run(webNode, "pvesh", "get", "/cluster/ha", "--output-format", "json"), `{"id":"status"}`)
	})

	t.Run("pveproxy has loaded the package", func(t *testing.T) {
		require.Contains(t, c.client(t, anonymous).page("/"), `data-backend="pve-ha-go"`)
	})

	t.Run("the browser navigates, types and reports errors", func(t *testing.T) {
		b := c.browser(t, admin)
		b.selectGuest("ct:200")
		b.reload()
		b.selectDatacenter()
		b.open("ha")
		b.await(button("Arm HA"))
		b.screenshot("harness")

		b.do(`Ext.Msg.prompt('Test', 'Text', (_, text) => setTimeout(() => { throw new Error(text) }), null, false, 'old')`)
		b.fill(component("messagebox textfield"), "Grüße <b>")
		require.Equal(t, "Grüße <b>", b.text(component("messagebox textfield")))
		require.Empty(t, b.takeErrors())
		b.click(button("OK"))
		b.awaitGone(component("messagebox"))
		c.eventually("the exception", func() (bool, error) {
			return strings.Contains(strings.Join(b.takeErrors(), "\n"), "Error: Grüße <b>"), nil
		})
	})

	cl := c.client(t, admin)
	c.loseNode("node2")
	require.Empty(t, c.place("ct:200"))
	c.loseQuorum()
	require.Equal(t, http.StatusOK, cl.get("/cluster/ha").Status)
}
