package faults

import (
	"context"
	"slices"

	"pveha/crm/fencecheck"
	"pveha/crm/fencestate"
	"pveha/internal/store"
	"pveha/pmxcfsio"
	"pveha/testbed/storm/cluster"
)

// miswire swaps the addresses of the BMCs of two nodes.
func (in *Injector) miswire(first, second *cluster.Node) {
	first.Devices.WrongBMC, second.Devices.WrongBMC = second, first
}

// rewire corrects all addresses.
func (in *Injector) rewire() {
	for _, n := range in.Nodes {
		n.Devices.Rewire()
	}
}

// clearDevices simulates an administrator who finds a suspended fence device, and clears it if the wiring is right.
// The administrator then also renews the evidence that the suspension has voided.
// A device is also suspended when another node happens to fail during a power-off.
func (in *Injector) clearDevices() {
	isMiswired := slices.ContainsFunc(in.Nodes, func(n *cluster.Node) bool { return n.Devices.IsMiswired() })
	n := in.Quorate()
	if isMiswired || n == nil {
		return
	}
	text, _ := n.Emu.IPC().Config(store.FenceStateFile) // it may be missing
	for _, suspension := range fencestate.Parse(store.FenceStateFile, text).Suspensions {
		in.Logf(n.Name, "the administrator clears device '%s'", suspension.Device)
		in.Administer([]string{suspension.Device}, in.clearDevice)
	}
}

func (in *Injector) clearDevice(ctx context.Context, fs *pmxcfsio.FS, words []string) error {
	return fencecheck.ChangeState(ctx, fs, func(s *fencestate.State) {
		s.Clear(words[0])
		s.Wiring = in.Fencing.Wiring
	})
}
