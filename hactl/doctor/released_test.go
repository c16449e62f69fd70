package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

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
