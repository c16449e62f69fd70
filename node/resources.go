package node

import (
	"maps"
	"strconv"
	"sync"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// cachedResources is resources.cfg together with the guest list.
type cachedResources struct {
	file Cached[*hacfg.Resources]

	mu       sync.Mutex
	joined   *hacfg.Resources // the file that services were made from
	guests   store.Guests
	services map[ha.SID]ha.ServiceConfig
	latest   store.Guests // like guests, but with current version numbers
}

// Services returns every configured service whose guest exists, and the digest of the
// file. Callers share the map.
func (n *Node) Services() (map[ha.SID]ha.ServiceConfig, string, error) {
	raw, err := n.Read(store.ResourcesFile)
	if err != nil {
		return nil, "", err
	}
	guests, err := n.Files.Guests(n.Context())
	if err != nil {
		return nil, "", err
	}
	file, err := n.resources.file.parsed(raw, func(raw []byte) (*hacfg.Resources, error) {
		file, problems := hacfg.ParseResources(store.ResourcesFile, raw)
		n.LogProblems(problems)
		return file, nil
	})
	if err != nil {
		return nil, "", err
	}
	return n.resources.join(file, guests), file.Digest, nil
}

// join returns the services with the nodes of their guests.
func (c *cachedResources) join(file *hacfg.Resources, guests store.Guests) map[ha.SID]ha.ServiceConfig {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.latest = guests
	if c.joined == file && SamePlaces(c.guests, guests) {
		return c.services
	}
	services := make(map[ha.SID]ha.ServiceConfig, len(file.ByID))
	for sid, resource := range file.ByID {
		guest, exists := guests.Named(sid.Name())
		if !exists {
			continue
		}
		service := resource.Service()
		service.Node = guest.Node
		services[sid] = service
	}
	c.joined, c.guests, c.services = file, guests, services
	return services
}

// SamePlaces reports whether two lists contain the same guests on the same nodes.
func SamePlaces(a, b store.Guests) bool {
	same := func(a, b store.Guest) bool { return a.Node == b.Node && a.Type == b.Type }
	return maps.EqualFunc(a.ByID, b.ByID, same) && maps.EqualFunc(a.Units, b.Units, same)
}

// LastServices returns the last result of Services without an error, or nil.
func (n *Node) LastServices() map[ha.SID]ha.ServiceConfig {
	n.resources.mu.Lock()
	defer n.resources.mu.Unlock()
	return n.resources.services
}

// guestID returns the number of the guest of a service. As in the Perl stack, the type of
// the service may differ from that of the guest.
func guestID(sid ha.SID) (uint32, bool) {
	id, err := strconv.ParseUint(sid.Name(), 10, 32)
	return uint32(id), err == nil
}

// Datacenter returns datacenter.cfg.
func (n *Node) Datacenter() (*hacfg.Datacenter, error) {
	raw, err := n.Read(store.DatacenterFile)
	if err != nil {
		return nil, err
	}
	return n.datacenter.parsed(raw, func(raw []byte) (*hacfg.Datacenter, error) {
		dc, problems := hacfg.ParseDatacenter(store.DatacenterFile, raw)
		n.LogProblems(problems)
		return dc, nil
	})
}
