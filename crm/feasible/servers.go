package feasible

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// Served is a storage with the machines that serve it.
type Served struct {
	Storage string
	// Servers has the names and addresses of each machine.
	Servers [][]string
	// Monitors means that the servers are Ceph monitors, of which a majority must be up. Otherwise
	// one server is enough.
	Monitors bool
}

// Servers returns the storages whose servers are named in the configuration, sorted by ID. A
// storage with a base storage has the servers of its base.
func (c *Cluster) Servers() (all []Served) {
	storages := c.file(storageFile).byID
	for _, id := range slices.Sorted(maps.Keys(storages)) {
		s := storages[id]
		if base, _, _ := strings.Cut(s.Get("base"), ":"); storages[base] != nil {
			s = storages[base]
		}
		served := Served{Storage: id, Monitors: s.Kind == "rbd" || s.Kind == "cephfs"}
		for _, key := range []string{"server", "server2", "portal", "portals", "monhost"} {
			for _, host := range hostsOf(s.Get(key)) {
				served.Servers = append(served.Servers, []string{host})
			}
		}
		if served.Monitors && served.Servers == nil {
			served.Servers = c.monitors()
		}
		if served.Servers != nil && s.Odd == 0 {
			all = append(all, served)
		}
	}
	return all
}

// hostPattern finds a host in "name", "192.0.2.1:3260", "[2001:db8::1]:3260" and Ceph's "[v2:192.0.2.1:3300/0".
var hostPattern = regexp.MustCompile(`^\[?(?:v[12]:)?(?:\[([^]]+)]|((?:[[:xdigit:]]*:){2}[[:xdigit:]:.]*)|([^]:/]+))`)

// hostsOf returns the hosts of a list, each once.
func hostsOf(list string) (hosts []string) {
	for word := range strings.FieldsFuncSeq(list, func(r rune) bool { return strings.ContainsRune(",; \t\r", r) }) {
		if m := hostPattern.FindStringSubmatch(word); m != nil {
			hosts = append(hosts, m[1]+m[2]+m[3])
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// monitors returns the address and name of each monitor of the cluster's own Ceph. pveceph adds
// each monitor to mon_host and creates a section with the monitor's name, which defaults to the
// node name (pve-manager, API2/Ceph/MON.pm).
func (c *Cluster) monitors() (monitors [][]string) {
	raw, _ := c.read("ceph.conf") // then no monitor is known
	var listed []string
	named, section := map[string]string{}, ""
	for line := range strings.Lines(string(raw)) {
		line, _, _ = strings.Cut(line, "#")
		key, value, _ := strings.Cut(line, "=")
		key = strings.ReplaceAll(strings.TrimSpace(key), " ", "_")
		switch {
		case strings.HasPrefix(key, "["):
			section = strings.Trim(key, "[]")
		case key == "mon_host":
			listed = hostsOf(strings.TrimSpace(value))
		case strings.HasPrefix(section, "mon.") && (key == "public_addr" || key == "mon_addr"):
			for _, host := range hostsOf(strings.TrimSpace(value)) {
				named[host] = strings.TrimPrefix(section, "mon.")
			}
		}
	}
	if listed == nil {
		listed = slices.Sorted(maps.Keys(named))
	}
	for _, host := range listed {
		monitors = append(monitors, []string{host, named[host]})
	}
	return monitors
}

// Storages returns the storages that a guest needs to keep running or, if running is false, to
// start.
func (c *Cluster) Storages(sid ha.SID, node string, running bool) (ids []string) {
	for _, v := range c.check(Question{SID: sid, From: node, To: node}).startVolumes() {
		if !running || v.key != "" && v.isDisk() {
			ids = append(ids, v.Storage)
		}
	}
	return ids
}
