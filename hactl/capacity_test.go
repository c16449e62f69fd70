package hactl

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/store"
)

func TestAddRefusesWhatTheMasterHasNoRoomFor(t *testing.T) {
	m := lab()
	m.NodeNames = append(m.NodeNames, strings.Repeat("n", 600)) // so that fewer resources fill the status
	m.GuestList["50000"], m.GuestList["50001"] = store.Guest{Node: "node1", Type: "qemu"}, store.Guest{Node: "node1", Type: "qemu"}
	limit := ha.NewCapacity(ha.MaxStatusSize, m.NodeNames).Limit()
	var resources strings.Builder
	for i := range limit - 1 {
		fmt.Fprintf(&resources, "vm: %d\n\n", 10000+i)
	}
	m.Files["ha/resources.cfg"] = resources.String() + "vm: 100\n\tstate ignored\n\n"

	require.Equal(t, answer{}, m.call("add", "vm:50000"), "the last one that fits")
	before := m.Files["ha/resources.cfg"]
	refusal := fmt.Sprintf("create resource failed: HA has %d resources, and room for %d\n", limit, limit)
	require.Equal(t, answer{stderr: refusal, exit: cli.ExitFailed}, m.call("add", "vm:50001"))
	require.Equal(t, before, m.Files["ha/resources.cfg"])
	require.Equal(t, answer{}, m.call("add", "vm:50001", "--state", "ignored"))
}
