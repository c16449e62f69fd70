package cfsemu

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// countedPaths are the files whose changes are counted in .version, in this order.
var countedPaths = []string{
	"corosync.conf", "corosync.conf.new", "storage.cfg", "user.cfg", "domains.cfg", "notifications.cfg",
	"priv/notifications.cfg", "priv/shadow.cfg", "priv/acme/plugins.cfg", "priv/tfa.cfg", "priv/token.cfg",
	"priv/wg-keys.cfg", "datacenter.cfg", "vzdump.cron", "vzdump.conf", "jobs.cfg", "ha/crm_commands",
	"ha/manager_status", "ha/resources.cfg", "ha/rules.cfg", "ha/groups.cfg", "ha/fence.cfg", "status.cfg",
	"replication.cfg", "ceph.conf", "sdn/vnets.cfg", "sdn/zones.cfg", "sdn/controllers.cfg", "sdn/subnets.cfg",
	"sdn/ipams.cfg", "sdn/mac-cache.json", "sdn/pve-ipam-state.json", "sdn/dns.cfg", "sdn/fabrics.cfg",
	"sdn/route-maps.cfg", "sdn/prefix-lists.cfg", "sdn/.running-config", "virtual-guest/cpu-models.conf",
	"virtual-guest/profiles.cfg", "firewall/cluster.fw", "mapping/directory.cfg", "mapping/pci.cfg",
	"mapping/usb.cfg",
}

// CountedPaths returns the files whose changes are counted in .version, in this order.
func CountedPaths() []string { return slices.Clone(countedPaths) }

// statusStore is what one pmxcfs knows of all nodes beside the files. It is lost when pmxcfs ends.
type statusStore struct {
	*host
	knowsNodes  bool   // it has been connected to corosync
	clinfo      uint32 // counts the changes of .members
	confVersion uint64
	online      map[int]bool
	ips         map[int]string
	kv          kvStore
	otherKV     map[int]kvStore
	rrd         map[string]rrdEntry
	rrdText     *string
	rrdMade     uint32
	log         clusterLog
}

// setIP records the address of another node.
func (s *statusStore) setIP(other *host) {
	if s.ips[other.id] != other.ip {
		s.ips[other.id] = other.ip
		s.clinfo++
	}
}

func (s *statusStore) copyStatus(other *statusStore) {
	for key, e := range other.kv {
		s.setOther(other.host, key, e.data)
	}
}

func (s *statusStore) setOther(other *host, key string, data []byte) {
	if s.otherKV[other.id] == nil {
		s.otherKV[other.id] = kvStore{}
	}
	s.otherKV[other.id].set(key, data)
}

type kvEntry struct {
	data    []byte
	version uint32
}

// kvStore is the key-value status of one node, as seen by another.
type kvStore map[string]kvEntry

func (s kvStore) set(key string, data []byte) {
	if len(data) == 0 {
		delete(s, key)
		return
	}
	old, known := s[key]
	e := kvEntry{data: slices.Clone(data)}
	if known {
		e.version = old.version + 1
	}
	s[key] = e
}

func (s kvStore) appendVersions(b []byte, node string) []byte {
	b = append(append(append(b, '"'), node...), "\": {\n"...)
	for i, key := range slices.Sorted(maps.Keys(s)) {
		if i > 0 {
			b = append(b, ",\n"...)
		}
		b = appendNumber(b, key, s[key].version)
	}
	return append(b, "}\n"...)
}

// appendNumber writes a member of a JSON object.
func appendNumber(b []byte, key string, value uint32) []byte {
	b = append(append(append(b, '"'), key...), "\": "...)
	return strconv.AppendUint(b, uint64(value), 10)
}

// versionText is fast, because every daemon requests it in every round.
func (p *pmxcfs) versionText() string {
	const usual = 2560 // bytes
	b := append(make([]byte, 0, usual), "{\n\"starttime\": "...)
	b = strconv.AppendInt(b, p.started, 10)
	b = appendNumber(append(b, ",\n"...), "clinfo", p.status.clinfo)
	b = appendNumber(append(b, ",\n"...), "vmlist", p.db.guests.version)
	for _, name := range countedPaths {
		b = appendNumber(append(b, ",\n"...), name, p.db.counters[name])
	}
	b = p.status.kv.appendVersions(append(b, ",\n\"kvstore\": {\n"...), p.name)
	if !p.net.cfg.Local {
		for _, other := range p.net.nodes {
			if kv := p.status.otherKV[other.id]; kv != nil {
				b = kv.appendVersions(append(b, ",\n"...), other.name)
			}
		}
	}
	return string(append(b, "}\n}\n"...))
}

// membersText is requested just as often.
func (p *pmxcfs) membersText() string {
	const usual = 512 // bytes
	b := fmt.Appendf(make([]byte, 0, usual), "{\n\"nodename\": \"%s\",\n\"version\": %d", p.name, p.status.clinfo)
	if !p.status.knowsNodes { // in local mode, or because corosync has not been running
		return string(append(b, "\n}\n"...))
	}
	b = fmt.Appendf(b, ",\n\"cluster\": { \"name\": \"%s\", \"version\": %d, \"nodes\": %d, \"quorate\": %d },\n",
		p.net.cfg.Name, p.status.confVersion, len(p.net.listed), digit(p.quorate))
	b = append(b, "\"nodelist\": {\n"...)
	for i, m := range p.net.listed {
		if i > 0 {
			b = append(b, ",\n"...)
		}
		b = append(append(append(b, "  \""...), m.name...), "\": { "...)
		b = appendNumber(b, "id", uint32(m.id))
		b = appendNumber(append(b, ", "...), "online", uint32(digit(p.status.online[m.id])))
		if ip, ok := p.status.ips[m.id]; ok {
			b = append(append(append(b, ", \"ip\": \""...), ip...), '"')
		}
		b = append(b, '}')
	}
	return string(append(b, "\n  }\n}\n"...))
}

func digit(b bool) int {
	if b {
		return 1
	}
	return 0
}

// vmlistText is cached until the list changes, because it is long and often requested.
func (db *database) vmlistText() string {
	if db.vmlist != "" && db.vmlistOf == db.guests.version {
		return db.vmlist
	}
	var b strings.Builder
	fmt.Fprintf(&b, "{\n\"version\": %d", db.guests.version)
	if len(db.guests.ids) == 0 {
		b.WriteString("\n")
	} else {
		b.WriteString(",\n\"ids\": {\n")
		for i, id := range db.guests.sorted() {
			if i > 0 {
				b.WriteString(",\n")
			}
			g := db.guests.ids[id]
			fmt.Fprintf(&b, "\"%d\": { \"node\": \"%s\", \"type\": \"%s\", \"version\": %d }", id, g.node, g.kind, g.version)
		}
		b.WriteString("}\n")
	}
	b.WriteString("\n}\n")
	db.vmlist, db.vmlistOf = b.String(), db.guests.version
	return db.vmlist
}

const corosyncConf = "corosync.conf"

var configVersion = regexp.MustCompile(`config_version\s*:\s*(\d+)`)

// readCorosyncConf updates the version from a new configuration.
func (p *pmxcfs) readCorosyncConf() {
	e := p.db.tree.lookup(corosyncConf)
	if e == nil {
		return
	}
	found := configVersion.FindSubmatch(e.data)
	if found == nil {
		return
	}
	version, err := strconv.ParseUint(string(found[1]), 10, 64)
	if err == nil && version > p.status.confVersion {
		p.status.confVersion = version
		p.status.clinfo += uint32(digit(p.status.knowsNodes))
	}
}

// corosyncText returns the configuration of the cluster.
func (c *Cluster) corosyncText(version uint64) string {
	var b strings.Builder
	b.WriteString("logging {\n  debug: off\n  to_syslog: yes\n}\n\nnodelist {\n")
	for _, n := range c.net.listed {
		fmt.Fprintf(&b, "  node {\n    name: %s\n    nodeid: %d\n    quorum_votes: %d\n    ring0_addr: %s\n  }\n", n.name, n.id, n.votes(), n.ip)
	}
	b.WriteString("}\n\nquorum {\n")
	q, t := c.cfg.Quorum, c.cfg.Timing
	if q.QDevice {
		b.WriteString("  device {\n    model: net\n    net {\n      algorithm: ffsplit\n      host: 10.77.255.1\n      tls: on\n    }\n    votes: 1\n  }\n")
	}
	b.WriteString("  provider: corosync_votequorum\n")
	if q.TwoNode {
		b.WriteString("  two_node: 1\n")
	}
	if q.WaitForAll != q.TwoNode { // two_node switches it on
		fmt.Fprintf(&b, "  wait_for_all: %d\n", digit(q.WaitForAll))
	}
	b.WriteString("}\n\n")
	fmt.Fprintf(&b, "totem {\n  cluster_name: %s\n  config_version: %d\n  interface {\n    linknumber: 0\n  }\n", c.cfg.Name, version)
	b.WriteString("  ip_version: ipv4-6\n  link_mode: passive\n  secauth: on\n")
	if t.Token > 0 && t.Token != defaultToken {
		fmt.Fprintf(&b, "  token: %d\n", t.Token.Milliseconds())
	}
	if t.Token > 0 && t.TokenCoefficient != defaultCoefficient {
		fmt.Fprintf(&b, "  token_coefficient: %d\n", t.TokenCoefficient.Milliseconds())
	}
	b.WriteString("  version: 2\n}\n")
	return b.String()
}
