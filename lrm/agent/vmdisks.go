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

// vmProbe watches the request counters of a VM. If it may test the disks, it also reads from the idle ones through the
// VM's own QEMU, which works without any knowledge of the storage.
//
// An image file is read directly instead. On FUSE, io_uring executes a direct read while it is submitted, so a test
// that hangs would freeze QEMU's main loop and with it a guest that was still running.
type vmProbe struct {
	monitor vmMonitor
	volumes []storagecfg.Volume
	state   diskstate.Disks
	silent  bool // QEMU did not answer during the last observation
	files   directReads
	viaQEMU map[string]bool // by the key of the volume
}

func (a *Agent) newVMProbe(sid ha.SID, volumes []storagecfg.Volume, access diskstate.Access) *vmProbe {
	p := &vmProbe{monitor: a.cfg.Paths.monitor(sid), volumes: volumes, viaQEMU: map[string]bool{}}
	if access == diskstate.ObserveOnly {
		return p
	}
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
	devices, err := p.readCounters()
	p.silent = err != nil
	if p.silent {
		return
	}
	for _, key := range p.state.Untested() {
		mayRead := p.viaQEMU[key] && p.survivesRead()
		if mayRead && p.beginRead(devices[key]) {
			p.state.Tested(time.Now(), key)
		}
	}
}

// readCounters updates the state, and returns the device of each disk. It must not use query-block, for which QEMU
// 10.0.2 reads from each RBD image in its main loop (block/rbd.c, qemu_rbd_get_specific_info).
func (p *vmProbe) readCounters() (devices map[string]string, err error) {
	state, err := p.monitor.status()
	if err != nil {
		return nil, err
	}
	devices = map[string]string{}
	if !slices.Contains(testableStates, state) {
		p.state = diskstate.Disks{}
		return devices, nil
	}
	answer, err := p.monitor.execute("query-blockstats")
	if err != nil {
		return nil, err
	}
	var drives []blockStats
	if err := json.Unmarshal(answer, &drives); err != nil {
		return nil, err
	}
	counters := map[string]diskstate.Counters{}
	for _, v := range p.volumes {
		i := slices.IndexFunc(drives, func(d blockStats) bool { return cmp.Or(d.Device, d.Node) == "drive-"+v.Key })
		if i < 0 || drives[i].QDev == "" {
			continue
		}
		stats := drives[i].Stats
		current := diskstate.Counters{Completed: stats.Reads + stats.Writes, Failed: stats.FailedReads + stats.FailedWrites, Cached: v.Cached}
		// A VM that was paused by an error keeps that request in its queue, even if the storage is only full.
		if state == ha.RunStateRunning && p.state.NeedsQueue(v.Key, current) {
			if current.Queue, err = p.monitor.queueOf(v.Key); err != nil {
				return nil, err
			}
		}
		counters[v.Key] = current
		devices[v.Key] = drives[i].QDev
	}
	p.state.Observe(time.Now(), counters)
	return devices, nil
}

// survivesRead reports whether the running QEMU is known to have no I/O thread.
//
// The monitor submits a read in the main thread. If an I/O thread completes it, the two race, and QEMU can abort. QEMU
// fixes that for one driver at a time: 10.0.13 has the fix in block/rbd.c, and still has the race in block/iscsi.c. Its
// version is therefore no evidence, and neither is the VM's configuration, which may have changed since the start.
func (p *vmProbe) survivesRead() bool {
	answer, err := p.monitor.execute("query-iothreads")
	return err == nil && string(answer) == "[]"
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

// suspect counts a silent QEMU, because a lost storage can block its main loop.
func (p *vmProbe) suspect() bool { return p.silent || p.state.Suspect() || p.files.suspect() }

func (p *vmProbe) close() { p.files.close() }
