package doctor

import (
	"strings"

	"pveha/internal/ha"
)

func (m *Machine) gatherAddressConflicts(f *Facts) {
	if m.AddressConflicts == nil {
		return
	}
	claimants, err := m.AddressConflicts()
	f.local.ask("whether other machines use the floating addresses", err)
	f.local.claimants = claimants
}

func addressConflicts(x *checkRun) {
	for _, sid := range sorted(x.local.claimants) {
		x.addFinding("a machine outside the cluster answers for %s, with the MAC address %s", sid, strings.Join(x.local.claimants[sid], ", ")).aboutResources([]ha.SID{sid})
	}
}
