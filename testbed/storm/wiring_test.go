package storm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/fencestate"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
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
			state := b.deviceState()
			require.Empty(t, state.PowerOffs)
			require.Empty(t, state.Suspensions)
			require.Equal(t, b.config.Wiring, state.Wiring)
		})
	}
}

func TestOffReportSaysWhetherTheDeviceHasActed(t *testing.T) {
	t.Parallel()
	for _, keepsRunning := range []bool{true, false} {
		b := withBMCs.start(t)
		lost := b.standby()
		if keepsRunning {
			b.isolate(lost)
		} else {
			lost.CutPower(time.Hour)
		}
		b.until(acknowledged)
		state := b.deviceState()
		report, found := state.OffReportAbout(lost.Name)
		require.True(t, found)
		require.Equal(t, keepsRunning, report.Switched)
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
			trusted, err := json.Marshal(b.config.Wiring.Trusted)
			require.NoError(t, err)
			text := content(lost.Name, ha.Epoch(lost.Clocks.Wall().Unix()))
			text = strings.Replace(text, "{", `{"trusted":`+string(trusted)+",", 1)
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

func TestSecondFailureAfterAPowerOff(t *testing.T) {
	t.Parallel()
	for wiring, suspends := range map[scenario.Wiring]bool{scenario.Drilled: false, scenario.Trusted: true} {
		t.Run(cmp.Or(string(wiring), "trusted"), func(t *testing.T) {
			t.Parallel()
			h := uneventful(time.Hour)
			h.CRM, h.LRM = append(h.CRM, scenario.Native), append(h.LRM, scenario.Native)
			h.Master, h.Wiring = "node1", wiring
			b := withBMCs.bootAs(t, h)
			b.pass(2 * time.Minute)
			b.SetLinks([]string{"2"})
			b.until("confirms that node 'node2' is off")
			b.SetLinks([]string{"2", "3"})
			b.pass(3 * time.Minute)
			require.Equal(t, suspends, len(b.deviceState().Suspensions) > 0)
			require.Equal(t, !suspends, strings.Contains(b.log(), "confirms that node 'node3' is off"))
		})
	}
}

func TestDoubtEndsWhenItsNodeIsBack(t *testing.T) {
	t.Parallel()
	h := uneventful(time.Hour)
	h.CRM, h.LRM = append(h.CRM, scenario.Native), append(h.LRM, scenario.Native)
	h.Master, h.Wiring = "node1", scenario.Drilled
	b := withBMCs.bootAs(t, h)
	b.pass(2 * time.Minute)
	b.SetLinks([]string{"2"})
	b.until("switches off")
	b.SetLinks([]string{"2", "3"})
	b.pass(3 * time.Minute)
	require.Len(t, b.deviceState().Doubts, 1)

	b.SetLinks(nil)
	b.pass(5 * time.Minute)
	state := b.deviceState()
	require.Empty(t, state.Doubts)
	require.Empty(t, state.Suspensions)
	require.Equal(t, b.config.Wiring, state.Wiring)
}

func TestPairWithoutQDeviceUsesAnUnprovenDevice(t *testing.T) {
	t.Parallel()
	for _, lost := range []string{"node1", "node2"} {
		h := uneventful(time.Hour)
		h.CRM, h.LRM, h.Guests = h.CRM[:2], h.LRM[:2], h.Guests[:2]
		h.Master, h.Wiring = "node1", scenario.Unproven
		h.Corosync = &scenario.Corosync{Token: 3 * time.Second}
		h.Corosync.TwoNode, h.Corosync.WaitForAll = true, true
		b := withBMCs.bootAs(t, h)
		b.pass(2 * time.Minute)
		b.ByName[lost].CutPower(time.Hour)
		b.until(acknowledged)
		require.Contains(t, b.log(), "lock of node '"+lost+"' before it expired (by fence device)")
	}
}
