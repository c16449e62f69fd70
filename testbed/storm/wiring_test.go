package storm

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/fencestate"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
)

func (b fenceBed) deviceState() fencestate.State {
	text, _ := b.Quorate().Emu.IPC().Config(store.FenceStateFile) // it may be missing
	return fencestate.Parse(store.FenceStateFile, text)
}

func TestCorrectDeviceIsNotSuspended(t *testing.T) {
	t.Parallel()
	for name, disturb := range map[string]func(*cluster.Daemon){
		"undisturbed":      func(*cluster.Daemon) {},
		"the CRM crashes":  func(d *cluster.Daemon) { d.Crash() },
		"the CRM restarts": (*cluster.Daemon).Terminate,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := withBMCs.start(t)
			b.isolate(b.standby())
			b.until("switches off")
			require.Len(t, b.deviceState().PowerOffs, 1)
			disturb(b.master().CRM)
			b.until(acknowledged)
			b.pass(3 * time.Minute)
			require.Zero(t, b.deviceState())
		})
	}
}

func TestRecordedStateRulesOutDevices(t *testing.T) {
	t.Parallel()
	for name, content := range map[string]func(node string, now ha.Epoch) string{
		"damaged": func(string, ha.Epoch) string { return "{" },
		"drill": func(node string, now ha.Epoch) string {
			return fmt.Sprintf(`{"drill":{"node":%q,"until":%d}}`, node, now+600)
		},
		"abandoned": func(node string, _ ha.Epoch) string {
			return fmt.Sprintf(`{"power_offs":[{"device":"bmc","node":%q,"by":"deleted"}]}`, node)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := withBMCs.start(t)
			lost := b.standby()
			text := content(lost.Name, ha.Epoch(lost.Clocks.Wall().Unix()))
			lost.Start(cluster.NameAdmin, func(p *cluster.Process) {
				b.Must(p.Client().Write(t.Context(), store.FenceStateFile, []byte(text)))
			})
			b.pass(time.Second)
			b.isolate(lost)
			b.until(acknowledged)
			require.NotContains(t, b.log(), "switches off")
		})
	}
}
