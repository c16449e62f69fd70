package manager

import (
	"fmt"

	"pveha/etcd/internal/address"
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

func isAddress(name string) bool { return ha.GuestlessSID(name).Type() == ha.AddressType }

// lookForAddress is [look] for an address. It exists where it has an interface.
func lookForAddress(name string) finding {
	a, err := address.Parse(name)
	var links address.Links
	if err == nil {
		links, err = address.Kernel{}.Links()
	}
	if err != nil {
		return finding{Address: true, Error: err.Error()}
	}
	_, refusal := links.Place(a)
	return finding{Address: true, Exists: refusal == "", Runs: links.Has(a), Refusal: refusal}
}

// checkAddress refuses an address that the cluster uses already.
func checkAddress(name string, members pmxcfsio.Members, guests pmxcfsio.Guests) error {
	a, err := address.Parse(name)
	if err != nil {
		return err
	}
	for node, m := range members.Nodes {
		if m.IP == a.Addr().String() {
			return fmt.Errorf("%s is the address of node %s: take one that no machine has", a.Addr(), node)
		}
	}
	for other := range guests.Units {
		if b, err := address.Parse(other); err == nil && other != name && b.Addr() == a.Addr() {
			return fmt.Errorf("%s is a service already, as %s", a.Addr(), ha.GuestlessSID(other))
		}
	}
	return nil
}
