package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/lrm/internal/diskstate"
	"pveha/lrm/internal/storagecfg"
)

// vmProbe watches the request counters of a VM, and tests its idle disks through its own QEMU, which works without any
// knowledge of the storage.
//
// An image file is read directly instead. On FUSE, io_uring executes a direct read while it is submitted, so a test
// that hangs would freeze QEMU's main loop and with it a guest that was still running.
type vmProbe struct {
	monitor vmMonitor
	volumes []storagecfg.Volume
	state   diskstate.Disks
	files   directReads
	viaQEMU map[string]bool // by the key of the volume
}

func (a *Agent) newVMProbe(sid ha.SID, volumes []storagecfg.Volume) *vmProbe {
	p := &vmProbe{monitor: a.cfg.Paths.monitor(sid), volumes: volumes, viaQEMU: map[string]bool{}}
	storages, _ := storagecfg.Definitions(context.Background(), a.cfg.Files) // after an error no disk is tested
	for _, v := range volumes {
		storage, known := storages[v.Storage]
		if file := storage.ImageFile(v); file != "" {
			p.files = append(p.files, a.newDirectRead(v, file))
		} else {
			p.viaQEMU[v.Key] = known
		}
	}
	return p
}

// blockStats is an element of the result of query-blockstats.
type blockStats struct {
	Device string `json:"device"`    // with -drive
	Node   string `json:"node-name"` // with -blockdev
	QDev   string `json:"qdev"`      // the device that the guest sees
	Stats  struct {
		Reads        uint64 `json:"rd_operations"`
		Writes       uint64 `json:"wr_operations"`
		FailedReads  uint64 `json:"failed_rd_operations"`
		FailedWrites uint64 `json:"failed_wr_operations"`
	} `json:"stats"`
}

// testableStates are the run states in which this QEMU is the one that uses the disks.
var testableStates = []string{ha.RunStateRunning, "io-error"}

func (p *vmProbe) observe() {
	p.files.observe()
	state, err := p.monitor.status()
	if err != nil {
		return
	}
	if !slices.Contains(testableStates, state) {
		p.state = diskstate.Disks{}
		return
	}
	var drives []blockStats
	answer, err := p.monitor.execute("query-blockstats")
	if err != nil || json.Unmarshal(answer, &drives) != nil {
		return
	}
	counters, devices := map[string]diskstate.Counters{}, map[string]string{}
	for _, v := range p.volumes {
		i := slices.IndexFunc(drives, func(d blockStats) bool { return cmp.Or(d.Device, d.Node) == "drive-"+v.Key })
		if i < 0 || drives[i].QDev == "" {
			continue
		}
		stats := drives[i].Stats
		counters[v.Key] = diskstate.Counters{Completed: stats.Reads + stats.Writes, Failed: stats.FailedReads + stats.FailedWrites, Cached: v.Cached}
		devices[v.Key] = drives[i].QDev
	}
	p.state.Observe(time.Now(), counters)
	for _, key := range p.state.Untested() {
		if p.viaQEMU[key] && p.beginRead(devices[key]) {
			p.state.Tested(time.Now(), key)
		}
	}
}

// beginRead makes QEMU read the first block of a disk, and reports whether it has accepted that.
//
// The read is asynchronous, so it blocks neither the monitor nor the guest, and its end is counted like that of a
// request of the guest (qemu-io-cmds.c, aio_read_done). It must name the guest's device: for a block node, QEMU would
// create a temporary backend, and wait for the read when it removes that.
func (p *vmProbe) beginRead(device string) bool {
	command := map[string]string{"command-line": "qemu-io -d " + device + ` "aio_read -q 0 4096"`}
	answer, err := p.monitor.executeWith("human-monitor-command", command)
	return err == nil && string(answer) == `""` // any output is an error message
}

func (p *vmProbe) finding() diskstate.Finding {
	counted, read := p.state.Finding(), p.files.finding()
	switch {
	case read.Fault == "":
		counted.Works = counted.Fault == "" && (counted.Works || read.Works)
		return counted
	case p.state.GuestIsActive():
		return diskstate.Finding{}
	}
	return read
}

func (p *vmProbe) progressed() bool { return p.state.Progressed() || p.files.progressed() }

func (p *vmProbe) close() { p.files.close() }
