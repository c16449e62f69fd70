package manager

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"pveha/etcd/internal/address"
	"pveha/internal/ha"
	"pveha/internal/store"
)

func isAddress(name string) bool { return ha.GuestlessSID(name).Type() == ha.AddressType }

func addressAndLinks(name string) (address.Address, address.Links, error) {
	a, err := address.Parse(name)
	if err != nil {
		return a, nil, err
	}
	links, err := address.Kernel{}.Links()
	return a, links, err
}

// lookForAddress is [look] for an address. It exists where it has an interface.
func lookForAddress(name string) finding {
	a, links, err := addressAndLinks(name)
	if err != nil {
		return finding{Address: true, Error: err.Error()}
	}
	_, refusal := links.Place(a)
	return finding{Address: true, Exists: refusal == "", Runs: links.Has(a), Refusal: refusal}
}

// checkAddress refuses an address that the cluster uses already.
func checkAddress(name string, members store.Members, guests store.Guests) error {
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

// vetAddress adds what speaks against making an address a service. It probes the network.
func (f *finding) vetAddress(name string) {
	a, links, err := addressAndLinks(name)
	if err == nil {
		f.Objection = links.Objection(a, address.ReadInterfaces(address.DefaultInterfacesFile))
		f.Claimants, err = address.Probe(links, a)
	}
	if err != nil {
		f.ProbeError = err.Error()
	}
}

// checkUnused refuses an address for which another machine answers, and a new one to which a node objects. Later starts
// are not probed: that would delay every failover, and a stale copy could prevent it.
func checkUnused(name string, isNew bool, answers map[string]string, warn func(string)) error {
	var findings []finding
	for _, node := range slices.Sorted(maps.Keys(answers)) {
		var f finding
		_ = json.Unmarshal([]byte(answers[node]), &f) // choose reports an invalid answer
		if isNew && f.Objection != "" {
			return fmt.Errorf("on %s, %s", node, f.Objection)
		}
		if f.ProbeError != "" {
			warn(fmt.Sprintf("%s cannot probe whether %s is in use: %s", node, name, f.ProbeError))
		}
		findings = append(findings, f)
	}
	holders := slices.DeleteFunc(slices.Clone(findings), func(f finding) bool { return !f.Runs })
	if len(holders) > 1 {
		return nil // choose names the nodes
	}
	if len(holders) == 1 {
		findings = holders // the other nodes have received its answer
	}
	for _, f := range findings {
		if len(f.Claimants) > 0 {
			return fmt.Errorf("%s is in use by the machine with the MAC address %s: take one that no machine has", name, list(f.Claimants))
		}
	}
	return nil
}
