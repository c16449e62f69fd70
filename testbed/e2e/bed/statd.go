package bed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pveha/pmxcfsio/ipcc"
)

// What the stand-in of pvestatd reports as the size of every node and guest, and how often.
const (
	nodeMemory    = 64 << 30
	guestMemory   = 512 << 20
	statdInterval = 10 * time.Second
)

const statdUnit = `[Unit]
Description=PVE Status Daemon
After=pve-cluster.service
[Service]
ExecStart=/usr/bin/` + standInStatd + "\n"

// Statd adds a stand-in of pvestatd, which publishes the version, the size and the usage of
// its node and the state of the guests there. It reports no storages.
func (l *Layer) Statd() error {
	return errors.Join(l.Link("/"+standInProgram, "usr/bin/"+standInStatd), l.Unit(standInStatd, statdUnit))
}

func runStatd() int {
	node, err := os.Hostname()
	if err != nil {
		return complain("%v", err)
	}
	pmxcfs := ipcc.New(ipcc.Config{})
	for {
		for key, value := range statusOf(node) {
			if err := pmxcfs.SetStatus(context.Background(), key, []byte(value)); err != nil {
				complain("status update error: %v", err)
				break
			}
		}
		time.Sleep(statdInterval)
	}
}

// statusOf returns what a node publishes. The columns are those of Service/pvestatd.pm in
// pve-manager 9.2; "U" is an unknown value.
func statusOf(node string) map[string]string {
	now := time.Now().Unix()
	status := map[string]string{
		"kv/version-info":          `{"release":"9.2","version":"9.2.11","repoid":"0"}`,
		"kv/static-info":           fmt.Sprintf(`{"cpus":16,"memory":%d}`, nodeMemory),
		"rrd/pve-node-9.0/" + node: fmt.Sprintf("3600::%d:0.5:16:0.05:0:%d:%d", now, nodeMemory, nodeMemory/8) + strings.Repeat(":U", 13),
	}
	ledger := &Ledger{dir: sharedInside}
	for _, kind := range []string{"vm", "ct"} {
		configs, _ := filepath.Glob(guestName{kind, "*"}.config(node)) // the pattern is valid
		for _, config := range configs {
			id := strings.TrimSuffix(filepath.Base(config), ".conf")
			row := fmt.Sprintf("0:%s%s:stopped:0:%d:1:U:%d:U", kind, id, now, guestMemory)
			if place, err := ledger.Place(kind + ":" + id); err == nil && place == node {
				row = fmt.Sprintf("60:%s%s:running:0:%d:1:0.05:%d:%d", kind, id, now, guestMemory, guestMemory/2)
			}
			status["rrd/pve-vm-9.0/"+id] = row + strings.Repeat(":U", 13)
		}
	}
	return status
}
