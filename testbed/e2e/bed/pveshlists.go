package bed

import (
	"cmp"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// guestsOn returns the guests of one kind that have their configuration on a node.
func guestsOn(node, kind string) []guestName {
	configs, _ := filepath.Glob(guestName{kind, "*"}.config(node)) // the pattern is valid
	var guests []guestName
	for _, config := range configs {
		guests = append(guests, guestName{kind, strings.TrimSuffix(filepath.Base(config), ".conf")})
	}
	return guests
}

// properties returns the current settings in the configuration of a guest, without its snapshots.
func (g guestName) properties(node string) map[string]string {
	config, _ := os.ReadFile(g.config(node)) // it may have just moved
	properties := map[string]string{}
	for line := range strings.Lines(string(config)) {
		if strings.HasPrefix(line, "[") {
			break
		}
		key, value, _ := strings.Cut(line, ":")
		properties[key] = strings.TrimSpace(value)
	}
	return properties
}

// runs reports whether the guest has a process on this node. For a VM that is the one in its pid file, if its
// command line names that file. So a real QEMU counts too: QemuServer/Helpers.pm, instance_running_locally.
func (g guestName) runs() bool {
	if g.kind == "ct" {
		return containerRuns(g.id)
	}
	pid, err := os.ReadFile(vmFile(g.id, "pid"))
	if err != nil {
		return false
	}
	commandLine, _ := os.ReadFile("/proc/" + strings.TrimSpace(string(pid)) + "/cmdline") // it may have ended
	return strings.Contains(string(commandLine), "\x00-pidfile\x00"+vmPIDArgument(g.id)+"\x00")
}

// runState asks the QEMU of a VM for its state. It returns "" without an answer.
func (g guestName) runState() string {
	if !g.runs() {
		return ""
	}
	answer, _ := askMonitor(g.id, monitorCommand{Execute: "query-status"})
	return answer.Status
}

// guestRow is an element of the list of guests: vmstatus in QemuServer.pm and LXC.pm.
type guestRow struct {
	ID       int    `json:"vmid"`
	Name     string `json:"name"`
	Status   string `json:"status"`
	RunState string `json:"qmpstatus,omitempty"`
	Lock     string `json:"lock,omitempty"`
	Template int    `json:"template,omitempty"`
	Memory   int    `json:"maxmem"`
}

var listParams = map[string][]string{"vm": {"full"}}

// listGuests prints them in the random order of a Perl hash.
func (c apiCall) listGuests(kind string) error {
	if err := c.allow(listParams[kind]...); err != nil {
		return err
	}
	rows := []guestRow{}
	for _, g := range guestsOn(c.node, kind) {
		id, err := strconv.Atoi(g.id)
		if err != nil {
			return err
		}
		properties := g.properties(c.node)
		row := guestRow{ID: id, Status: "stopped", Lock: properties["lock"], Memory: guestMemory}
		row.Name = cmp.Or(properties["name"], properties["hostname"], strings.ToUpper(kind)+g.id)
		if g.runs() {
			row.Status = "running"
		}
		if c.params["full"] == "1" {
			row.RunState = cmp.Or(g.runState(), row.Status)
		}
		if properties["template"] == "1" {
			row.Template = 1
		}
		rows = append(rows, row)
	}
	rand.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	return printResult(c, rows)
}

// storageSection is a section of storage.cfg.
type storageSection struct {
	kind    string
	options map[string]string
}

// readStorages returns the storages by their IDs. The storage "local" always exists:
// Storage/Plugin.pm, parse_config.
func readStorages() map[string]storageSection {
	storages := map[string]storageSection{"local": {kind: "dir"}}
	config, _ := os.ReadFile("/etc/pve/storage.cfg") // it may not exist
	options := map[string]string{}
	for line := range strings.Lines(string(config)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if kind, isHeader := strings.CutSuffix(key, ":"); isHeader {
			options = map[string]string{}
			storages[value] = storageSection{kind, options}
			continue
		}
		options[key] = value
	}
	return storages
}

func (s storageSection) shared() bool {
	return s.options["shared"] == "1" || slices.Contains([]string{"rbd", "cephfs", "nfs", "iscsidirect"}, s.kind)
}

func (s storageSection) enabledOn(node string) bool {
	_, disabled := s.options["disable"]
	nodes, restricted := s.options["nodes"]
	if restricted && !slices.Contains(strings.Split(nodes, ","), node) {
		return false
	}
	return !disabled
}

// active asks the real Ceph for a pool, with the limit of RADOS.pm. Any other storage is active
// unless [SettingInactive] names it.
func (s storageSection) active(node, id string) bool {
	if s.kind == "rbd" {
		keyring := "/etc/pve/priv/ceph/" + id + ".keyring"
		return exec.Command("timeout", "5", "rados", "-c", "/etc/pve/ceph.conf", "--keyring", keyring, "df").Run() == nil
	}
	return setting(SettingInactive) != node+"/"+id
}

// storageRow is an element of the list of storages: API2/Storage/Status.pm.
type storageRow struct {
	ID      string `json:"storage"`
	Type    string `json:"type"`
	Enabled int    `json:"enabled"`
	Active  int    `json:"active"`
}

func (c apiCall) listStorages() error {
	if err := c.allow("enabled"); err != nil {
		return err
	}
	rows := []storageRow{}
	for id, s := range readStorages() {
		// The option does not leave out a storage that is restricted to other nodes.
		if _, disabled := s.options["disable"]; disabled && c.params["enabled"] == "1" {
			continue
		}
		row := storageRow{ID: id, Type: s.kind}
		if s.enabledOn(c.node) {
			row.Enabled = 1
		}
		if row.Enabled == 1 && s.active(c.node, id) {
			row.Active = 1
		}
		rows = append(rows, row)
	}
	return printResult(c, rows)
}
