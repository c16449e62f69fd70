package storage

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"pveha/internal/ha"
	"pveha/lrm/internal/storagecfg"
	"pveha/node/storageprobe"
)

const (
	// fileScanInterval is the time between two searches of the guests' configurations for the files that they need.
	fileScanInterval = time.Minute
	// fileCheckInterval is the time between two checks whether those files exist.
	fileCheckInterval = 20 * time.Second
	// maxFiles and maxFileName keep the status of the LRM small. Other files stay unknown.
	maxFiles    = 512
	maxFileName = 200
)

// testFiles is a shell script that prints one letter for each argument: y if that file exists, and otherwise n.
const testFiles = `for file; do if [ -e "$file" ]; then printf y; else printf n; fi; done`

// nodeFiles provides [ha.Conditions.Files]. A child process looks for the files, because any of them may be on a mount that hangs.
type nodeFiles struct {
	nextScan, nextCheck time.Time

	paths map[string]string   // by the ID of the file
	probe *storageprobe.Probe // nil if no guest needs a file
	found *atomic.Pointer[map[string]ha.Condition]
}

// updateFiles begins a scan or a check if one is due, and returns the result of the last check.
func (m *Monitor) updateFiles(ctx context.Context, now time.Time) map[string]ha.Condition {
	f := &m.files
	if !now.Before(f.nextScan) {
		f.nextScan = now.Add(fileScanInterval)
		if paths, err := m.neededFiles(ctx); err == nil { // otherwise the same files are checked as before
			f.setPaths(m.cfg.Probe, paths)
		}
	}
	if f.probe == nil {
		return nil
	}
	if !now.Before(f.nextCheck) {
		f.nextCheck = now.Add(fileCheckInterval)
		f.probe.Poll()
	}
	if result := f.probe.Latest(); !result.Known || result.Hangs() {
		return nil
	}
	return *f.found.Load()
}

// neededFiles returns the local paths of the files that the HA guests of all nodes need, by their IDs.
func (m *Monitor) neededFiles(ctx context.Context) (map[string]string, error) {
	if err := m.updateUsers(ctx); err != nil {
		return nil, err
	}
	var ids []string
	for _, guest := range m.configs {
		ids = append(ids, guest.files...)
	}
	paths := map[string]string{}
	if len(ids) == 0 {
		return paths, nil
	}
	storages, err := storagecfg.Definitions(ctx, m.cfg.Files)
	slices.Sort(ids)
	for _, id := range ids {
		path := storagecfg.PathOfNodeFile(id, m.cfg.Node, storages)
		if path != "" && len(id) <= maxFileName && len(paths) < maxFiles && !strings.ContainsRune(path, 0) {
			paths[id] = path
		}
	}
	return paths, err
}

// setPaths replaces the probe if other files are needed.
func (f *nodeFiles) setPaths(cfg storageprobe.Config, paths map[string]string) {
	if maps.Equal(f.paths, paths) {
		return
	}
	if f.probe != nil {
		f.probe.Close()
	}
	*f = nodeFiles{nextScan: f.nextScan, paths: paths}
	if len(paths) == 0 {
		return
	}
	ids := slices.Sorted(maps.Keys(paths))
	command := []string{"sh", "-c", testFiles, "sh"}
	for _, id := range ids {
		command = append(command, paths[id])
	}
	found := &atomic.Pointer[map[string]ha.Condition]{}
	f.found = found
	f.probe = storageprobe.Command(cfg, "node-files", command, func(output string, succeeded bool) storageprobe.Result {
		if !succeeded || len(output) != len(ids) {
			return storageprobe.Result{}
		}
		found.Store(new(fileConditions(ids, output)))
		return storageprobe.Result{Known: true}
	})
}

// fileConditions interprets the output of testFiles.
func fileConditions(ids []string, output string) map[string]ha.Condition {
	conditions := make(map[string]ha.Condition, len(ids))
	for i, id := range ids {
		conditions[id] = ha.Condition{}
		if output[i] != 'y' {
			conditions[id] = ha.Condition{Fault: "it does not exist"}
		}
	}
	return conditions
}
