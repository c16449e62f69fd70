package agent

import (
	"path/filepath"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/lrm/internal/diskstate"
	"pveha/lrm/internal/storagecfg"
	"pveha/lrm/remains"
	"pveha/node/storageprobe"
)

// directReads tests disks by reading from their block devices or image files in a child process. The counters of a
// block device would not do, because they include failed requests.
type directReads []*directRead

type directRead struct {
	key          string
	read         *storageprobe.Probe
	result       storageprobe.Result
	failingSince time.Time // zero unless result has a fault
}

func (a *Agent) newDirectRead(v storagecfg.Volume, path string) *directRead {
	cfg := storageprobe.Config{LockDir: filepath.Join(a.cfg.LockDir, "reads"), Timeout: diskstate.FaultTime}
	return &directRead{key: v.Key, read: storageprobe.DirectRead(cfg, path)}
}

// newContainerProbe tests what a container has mounted.
func (a *Agent) newContainerProbe(sid ha.SID, volumes []storagecfg.Volume, access diskstate.Access) (p directReads) {
	if access == diskstate.ObserveOnly {
		return nil
	}
	instance, _ := a.inspect(sid) // after an error there is nothing to test
	for _, v := range volumes {
		if source := remains.MountSource(instance.Main, v.MountPoint); source != "" {
			p = append(p, a.newDirectRead(v, source))
		}
	}
	return p
}

func (p directReads) observe() {
	for _, d := range p {
		d.result = d.read.Poll()
		if d.result.Fault == "" {
			d.failingSince = time.Time{}
		} else if d.failingSince.IsZero() {
			d.failingSince = time.Now().Add(-d.read.Waited())
		}
	}
}

func (p directReads) finding() diskstate.Finding {
	for _, d := range p {
		if !d.failingSince.IsZero() && time.Since(d.failingSince) >= diskstate.FaultTime {
			return diskstate.Finding{Fault: diskstate.Describe(d.key, !d.result.Hangs()), Since: d.failingSince}
		}
	}
	return diskstate.Finding{Works: p.progressed()}
}

func (p directReads) progressed() bool {
	return len(p) > 0 && !slices.ContainsFunc(p, func(d *directRead) bool { return d.result != storageprobe.Result{Known: true} })
}

func (p directReads) suspect() bool { return len(p) > 0 && !p.progressed() }

func (p directReads) close() {
	for _, d := range p {
		d.read.Close()
	}
}
