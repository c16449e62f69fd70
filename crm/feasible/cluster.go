package feasible

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"sync"

	"pveha/internal/ha"
)

// Source provides read-only access to pmxcfs.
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

// Cluster answers feasibility questions. It reads each input on first use and never refreshes it,
// so a Cluster should be short-lived. It is not safe for concurrent use.
type Cluster struct {
	src     Source
	read    func(name string) ([]byte, error)
	files   map[string]*sectionFile
	configs map[ha.SID]*config
	hosts   map[string]*host
	rows    func() map[string][]string
	passes  func() map[string]ha.Epoch
	jobs    func() map[string][]*section // of replication, by guest
	sdn     func() (runningSDN, error)

	schedules map[string]schedule // by their text
}

// New returns a Cluster that has read nothing yet.
func New(src Source) *Cluster {
	c := ofFiles(src.Read)
	c.src, c.passes = src, sync.OnceValue(c.readPasses)
	c.schedules = map[string]schedule{}
	c.rows = sync.OnceValue(func() map[string][]string {
		rows, _ := src.UsageRows() // without them, no storage is known to be active
		return rows
	})
	return c
}

// ofFiles returns a Cluster that can read files but has no status data.
func ofFiles(read func(name string) ([]byte, error)) *Cluster {
	c := &Cluster{read: read, files: map[string]*sectionFile{}, configs: map[ha.SID]*config{}, hosts: map[string]*host{}}
	c.jobs, c.sdn = sync.OnceValue(c.readJobs), sync.OnceValues(c.readSDN)
	return c
}

// host holds the data that a node has published. Missing values are zero.
type host struct {
	cpus    int
	arch    string   // "" for x86_64 too
	flags   []string // of its CPU, sorted
	bridges []string
	zones   map[string]struct{ Status string }
	noKVM   bool   // it has published flags for emulation, and none for KVM
	release string // of Proxmox VE: "9.2"
	// reported is the time of pvestatd's last pass over the storages. Every pass is visible,
	// because the storage "local" is always active. The time is zero unless the node's own usage
	// data is recent.
	reported ha.Epoch
	// conditions is empty unless the LRM's status is recent. replicas is kept whatever its age, because a recovery
	// needs it, and replicasAt is when it was current.
	conditions ha.Conditions
	health     map[ha.SID]ha.GuestHealth // like conditions
	replicas   map[string]map[string]ha.Replica
	replicasAt ha.Epoch
	// replicationFault says why no job runs there. It is kept like replicas.
	replicationFault string
	// replicasComplete means that a job without an entry has never run. A published list may lack a guest that has
	// just arrived.
	replicasComplete bool
}

// omits reports whether pvestatd has stopped reporting a storage whose last report has the given time. It does not
// report inactive storages, and the last report stays visible for 300 s.
func (h *host) omits(sent ha.Epoch) bool { return h.reported != 0 && sent < h.reported-recent }

func (c *Cluster) host(node string) *host {
	if h := c.hosts[node]; h != nil {
		return h
	}
	published := func(key string) []byte {
		value, _ := c.src.Published(node, key)
		return bytes.TrimRight(value, "\x00")
	}
	h := &host{flags: parseFlags(string(published("cpuflags-kvm")))}
	h.noKVM = len(h.flags) == 0 && len(published("cpuflags-tcg")) > 0
	if _, sent := c.row(nodeRow, node); c.isRecent(sent) {
		h.reported = c.passes()[node]
	}
	var version struct{ Release string }
	if json.Unmarshal(published("version-info"), &version) == nil {
		h.release = version.Release
	}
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
	c.addLRMStatus(h, node)
	c.hosts[node] = h
	return h
}

func (c *Cluster) addLRMStatus(h *host, node string) {
	if lrm, err := c.src.ReadLRMStatus(node); err == nil {
		h.replicas, h.replicasAt = lrm.Conditions.Replicas, lrm.Timestamp
		h.replicationFault = lrm.Conditions.ReplicationFault
		if c.isRecent(lrm.Timestamp) {
			h.bridges, h.conditions = lrm.Bridges, lrm.Conditions
			h.health = lrm.Health
		}
	}
	if local, ok := c.src.(LocalReplicas); ok {
		if state := local.LocalReplicas(node); state.Replicas != nil || state.ReplicationFault != "" {
			h.replicas, h.replicasAt = state.Replicas, c.src.Now()
			h.replicationFault = state.ReplicationFault
			h.replicasComplete = true
		}
	}
}

// recent is the maximum age, in seconds, of usable status data. Nodes send it every 10 to 20
// seconds.
const recent = 60

func (c *Cluster) isRecent(sent ha.Epoch) bool {
	age := c.src.Now().Sub(sent)
	return max(age, -age) <= recent
}

// rowKind describes one kind of line in the usage data. keys holds the key prefixes of Proxmox VE 9
// and 8, which may both be present. time is the index of the timestamp column.
type rowKind struct {
	keys [2]string
	time int
}

var (
	nodeRow    = rowKind{[2]string{"pve-node-9.0/", "pve2-node/"}, 2}
	storageRow = rowKind{[2]string{"pve-storage-9.0/", "pve2-storage/"}, 0}
)

// row returns the newest line of a name, and when it was sent: 0 if there is none.
func (c *Cluster) row(kind rowKind, name string) (newest []string, sent ha.Epoch) {
	for _, key := range kind.keys {
		if row := c.rows()[key+name]; ha.Epoch(column(row, kind.time)) > sent {
			newest, sent = row, ha.Epoch(column(row, kind.time))
		}
	}
	return newest, sent
}

// column returns the number in column i, or 0 if there is none.
func column(row []string, i int) uint64 {
	if i >= len(row) {
		return 0
	}
	n, _ := strconv.ParseUint(row[i], 10, 62)
	return n
}

// readPasses returns, by node, when pvestatd began the last pass over its storages that it has reported. All
// lines of a pass have that time, which is long ago if a storage was slow to answer (pve-manager,
// Service/pvestatd.pm update_storage_status).
func (c *Cluster) readPasses() map[string]ha.Epoch {
	passes := map[string]ha.Epoch{}
	for key, row := range c.rows() {
		for _, prefix := range storageRow.keys {
			if name, isStorage := strings.CutPrefix(key, prefix); isStorage {
				node, _, _ := strings.Cut(name, "/")
				passes[node] = max(passes[node], ha.Epoch(column(row, storageRow.time)))
			}
		}
	}
	return passes
}
