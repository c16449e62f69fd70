package pve

import (
	"encoding/json"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/cfgparse"
	"pveha/crm/nodestate"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node"
)

// Rows of usage data, as pvestatd of pve-manager writes them, with the columns
// that the schedulers need. Older rows (pve2-) are ignored.
const (
	guestRow = "pve-vm-9.0/"
	nodeRow  = "pve-node-9.0/"

	guestStatus = 2 // run state of QEMU; a guest works in "running" only
	guestMaxCPU = 5 // at most as many as the node has
	guestCPU    = 6 // share of guestMaxCPU
	guestMaxMem = 7
	guestMem    = 8

	nodeMaxCPU = 4
	nodeCPU    = 5 // share of nodeMaxCPU
	nodeMaxMem = 7
	nodeMem    = 8
)

// usageAge is how long usage data are used before they are read again. Within a round the
// figures of guests and nodes come from the same data.
const usageAge = 2 * time.Second

// loadReader reads the figures of guests and nodes.
type loadReader struct {
	node    *node.Node
	figures *node.UsageLogger
	members func() (map[string]nodestate.Member, error)

	rows map[string]store.UsageRow
	read time.Duration // when rows were, by Boot
}

func (c *loadReader) usageRows() (map[string]store.UsageRow, error) {
	now := c.node.Boot()
	if c.rows != nil && now-c.read < usageAge {
		return c.rows, nil
	}
	rows, err := c.figures.Usage(c.node.Context())
	if err != nil {
		return nil, err
	}
	if rows == nil {
		rows = map[string]store.UsageRow{}
	}
	c.rows, c.read = rows, now
	return rows, nil
}

// column returns a value of a row, "" when it is not known.
func column(row store.UsageRow, i int) string {
	if i >= len(row) || row[i] == "U" {
		return ""
	}
	return row[i]
}

// number parses a number, and returns 0 for any other text.
func number(text string) float64 {
	x, err := strconv.ParseFloat(text, 64)
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return 0
	}
	return x
}

// memory parses an amount of memory.
func memory(text string) uint64 { return whole(number(text)) }

// whole drops the fraction. Negative numbers and NaN become 0.
func whole(x float64) uint64 {
	switch {
	case !(x > 0): // NaN too
		return 0
	case x >= math.MaxInt64:
		return math.MaxInt64
	}
	return uint64(x)
}

// serviceType returns the type of service for a guest.
func serviceType(t store.GuestType) (string, bool) {
	switch t {
	case store.GuestQemu:
		return "vm", true
	case store.GuestLXC:
		return "ct", true
	case store.GuestOpenVZ, store.GuestUnit, store.GuestIP:
	}
	return "", false
}

// guestStats returns every guest of the cluster. stats calculates the figures
// of a guest; if it is nil, the guests have none.
func (c *loadReader) guestStats(
	stats func(id uint32, t store.GuestType, row store.UsageRow) (*usage.ServiceStats, string),
) (map[ha.SID]usage.Service, error) {
	guests, err := c.node.Files.Guests(c.node.Context())
	if err != nil {
		return nil, err
	}
	rows, err := c.usageRows()
	if err != nil {
		return nil, err
	}
	services := make(map[ha.SID]usage.Service, len(guests.ByID))
	for id, guest := range guests.ByID {
		name := strconv.FormatUint(uint64(id), 10)
		prefix, ok := serviceType(guest.Type)
		if !ok {
			continue
		}
		row := rows[guestRow+name]
		s := usage.Service{Node: guest.Node, State: ha.RequestStopped}
		if column(row, guestStatus) == "running" {
			s.State, s.Running = ha.RequestStarted, true
		}
		if stats != nil {
			s.Stats, s.Missing = stats(id, guest.Type, row)
		}
		services[ha.SID(prefix+":"+name)] = s
	}
	for name, unit := range guests.Units { // the master knows which of them run
		s := usage.Service{Node: unit.Node, State: ha.RequestStopped}
		if stats != nil {
			s.Stats = &usage.ServiceStats{MaxCPU: 1, MaxMem: defaultMemory << 20} // no unit tells its size, so all count alike
		}
		services[ha.GuestlessSID(name)] = s
	}
	return services, nil
}

// BasicServices returns the guests without figures.
func (c *loadReader) BasicServices() (map[ha.SID]usage.Service, error) { return c.guestStats(nil) }

// staticProperties are the properties that tell how large a guest is.
var staticProperties = []string{"cores", "cpulimit", "memory", "sockets", "vcpus"}

// StaticServices returns the guests with what they may use according to their
// configuration.
func (c *loadReader) StaticServices() (map[ha.SID]usage.Service, error) {
	properties, err := c.node.Files.GuestProperties(c.node.Context(), staticProperties)
	if err != nil {
		return nil, err
	}
	return c.guestStats(func(id uint32, t store.GuestType, _ store.UsageRow) (*usage.ServiceStats, string) {
		if t == store.GuestLXC {
			return staticContainer(properties[id]), ""
		}
		return staticVM(properties[id])
	})
}

// defaultMemory is the memory of a guest whose configuration has none, in MiB.
const defaultMemory = 512

// given returns the first value that is neither absent nor "0".
func given(values ...string) string {
	for _, v := range values {
		if v != "" && v != "0" {
			return v
		}
	}
	return ""
}

func staticContainer(conf map[string]string) *usage.ServiceStats {
	return &usage.ServiceStats{
		MaxCPU: number(given(conf["cpulimit"], conf["cores"])),
		MaxMem: memory(given(conf["memory"], strconv.Itoa(defaultMemory))) << 20,
	}
}

// memoryFormat is the property memory of a VM, in MiB.
var memoryFormat = cfgparse.PropertyString{
	{Name: "current", Type: cfgparse.Integer, Minimum: new(float64(16)), DefaultKey: true},
}

func staticVM(conf map[string]string) (s *usage.ServiceStats, missing string) {
	cpus := given(conf["vcpus"])
	s = &usage.ServiceStats{MaxCPU: number(cpus)}
	if cpus == "" {
		s.MaxCPU = number(given(conf["sockets"], "1")) * number(given(conf["cores"], "1"))
	}
	text, ok := conf["memory"]
	if !ok {
		text = strconv.Itoa(defaultMemory)
	}
	parts, err := memoryFormat.Parse("memory", text)
	if err != nil {
		return nil, "maxmem" // the Perl stack then has no figures for any guest
	}
	s.MaxMem = memory(parts["current"]) << 20
	return s, ""
}

// DynamicServices returns the guests with what they use.
func (c *loadReader) DynamicServices() (map[ha.SID]usage.Service, error) {
	return c.guestStats(func(_ uint32, _ store.GuestType, row store.UsageRow) (*usage.ServiceStats, string) {
		maxCPU := number(column(row, guestMaxCPU))
		return &usage.ServiceStats{
			CPU:    number(column(row, guestCPU)) * maxCPU,
			MaxCPU: maxCPU,
			Mem:    memory(column(row, guestMem)),
			MaxMem: memory(column(row, guestMaxMem)),
		}, ""
	})
}

// DynamicNodes returns the size and the usage of the nodes.
func (c *loadReader) DynamicNodes() (map[string]usage.NodeStats, error) {
	rows, err := c.usageRows()
	if err != nil {
		return nil, err
	}
	nodes := map[string]usage.NodeStats{}
	for key, row := range rows {
		name, ok := strings.CutPrefix(key, nodeRow)
		if !ok || name == "" {
			continue
		}
		maxCPU := math.Trunc(number(column(row, nodeMaxCPU)))
		nodes[name] = usage.NodeStats{
			CPU:    number(column(row, nodeCPU)) * maxCPU,
			MaxCPU: maxCPU,
			Mem:    memory(column(row, nodeMem)),
			MaxMem: memory(column(row, nodeMaxMem)),
		}
	}
	return nodes, nil
}

// StaticNodes returns the nodes that have published their size.
func (c *loadReader) StaticNodes() (map[string]usage.NodeStats, error) {
	members, err := c.members()
	if err != nil {
		return nil, err
	}
	nodes := map[string]usage.NodeStats{}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		var info struct{ CPUs, Memory looseNumber }
		switch err := c.published(name, "static-info", &info); {
		case err == nil:
			nodes[name] = usage.NodeStats{MaxCPU: float64(info.CPUs), MaxMem: whole(float64(info.Memory))}
		case errors.Is(err, errNotJSON):
			c.node.Logf(ha.LevelErr, "unable to decode static node info for '%s' - %v", name, err)
		case !errors.Is(err, store.ErrAbsent):
			return nil, err
		}
	}
	return nodes, nil
}

// looseNumber is a number in JSON. Perl may write it as a string.
type looseNumber float64

// UnmarshalJSON accepts both forms.
func (n *looseNumber) UnmarshalJSON(text []byte) error {
	*n = looseNumber(number(strings.Trim(string(text), `"`)))
	return nil
}

var errNotJSON = errors.New("not JSON")

// published reads what a node has published as JSON.
func (c *loadReader) published(name, key string, into any) error {
	raw, err := c.node.Files.KV(c.node.Context(), name, key)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(raw, into); err != nil {
		return errors.Join(errNotJSON, err)
	}
	return nil
}
