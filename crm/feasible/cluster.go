package feasible

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"sync"

	"pveha/internal/ha"
)

// Source is pmxcfs. It can only be read.
type Source interface {
	Now() ha.Epoch
	// Read returns a file, nil if there is none.
	Read(name string) ([]byte, error)
	// Published returns what a node has published under a key, such as "static-info".
	Published(node, key string) ([]byte, error)
	// UsageRows returns the lines of .rrd by their keys.
	UsageRows() (map[string][]string, error)
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
}

// Cluster answers questions. It reads each thing once, when it is first needed, so it should not
// be kept for long. It is for one goroutine.
type Cluster struct {
	src     Source
	files   map[string]sectionFile
	configs map[ha.SID]*config
	hosts   map[string]*host
	rows    func() map[string][]string
	jobs    func() map[string][]section // of replication, by guest
	sdn     func() (runningSDN, error)
}

// New returns a Cluster that has read nothing yet.
func New(src Source) *Cluster {
	c := &Cluster{src: src, files: map[string]sectionFile{}, configs: map[ha.SID]*config{}, hosts: map[string]*host{}}
	c.rows = sync.OnceValue(func() map[string][]string {
		rows, _ := src.UsageRows() // without them, no storage is known to be active
		return rows
	})
	c.jobs, c.sdn = sync.OnceValue(c.readJobs), sync.OnceValues(c.readSDN)
	return c
}

// host is what a node has published. What it has not is zero.
type host struct {
	cpus    int
	arch    string   // "" for x86_64 too
	flags   []string // of its CPU, sorted
	bridges []string
	zones   map[string]struct{ Status string }
	// reported is when pvestatd last sent the node's line of usage data. It is zero unless that is
	// recent, and there is a line for any storage of the node: "local" always has one.
	reported ha.Epoch
}

func (c *Cluster) host(node string) *host {
	if h := c.hosts[node]; h != nil {
		return h
	}
	published := func(key string) []byte {
		value, _ := c.src.Published(node, key)
		return value
	}
	h := &host{flags: slices.Sorted(strings.FieldsSeq(string(published("cpuflags-kvm")))), reported: c.reported(node)}
	var info struct {
		CPUs json.Number // Perl may write it as a string
		Arch string      `json:"host-arch"`
	}
	if json.Unmarshal(published("static-info"), &info) == nil {
		h.cpus, _ = strconv.Atoi(info.CPUs.String())
		h.arch = strings.TrimPrefix(info.Arch, "x86_64")
	}
	if json.Unmarshal(published("sdn"), &h.zones) != nil {
		h.zones = nil
	}
	if lrm, err := c.src.ReadLRMStatus(node); err == nil && c.isRecent(lrm.Timestamp) {
		h.bridges = lrm.Bridges
	}
	c.hosts[node] = h
	return h
}

// recent is the age, in seconds, up to which something that is sent every 10 to 20 counts.
const recent = 60

func (c *Cluster) isRecent(sent ha.Epoch) bool {
	age := c.src.Now() - sent
	return max(age, -age) <= recent
}

// rowKind is a kind of line in the usage data: the keys of Proxmox VE 9 and 8, which can both be
// there, and the column with the time of sending.
type rowKind struct {
	keys [2]string
	time int
}

var (
	nodeRow    = rowKind{[2]string{"pve-node-9.0/", "pve2-node/"}, 2}
	storageRow = rowKind{[2]string{"pve-storage-9.0/", "pve2-storage/"}, 0}
)

// sent returns when a line was last sent, 0 if there is none.
func (c *Cluster) sent(kind rowKind, name string) (last ha.Epoch) {
	for _, key := range kind.keys {
		if row := c.rows()[key+name]; len(row) > kind.time {
			time, _ := strconv.ParseInt(row[kind.time], 10, 64)
			last = max(last, ha.Epoch(time))
		}
	}
	return last
}

func (c *Cluster) reported(node string) ha.Epoch {
	sent := c.sent(nodeRow, node)
	if !c.isRecent(sent) {
		return 0
	}
	for _, key := range storageRow.keys {
		prefix := key + node + "/"
		for name := range c.rows() {
			if strings.HasPrefix(name, prefix) {
				return sent
			}
		}
	}
	return 0
}
