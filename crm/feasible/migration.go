package feasible

import (
	"regexp"
	"slices"

	"pveha/internal/guestconf"
	"pveha/internal/release"
)

// AskUnforced is [Cluster.Ask] for a move outside HA, which does not have the option force.
func (c *Cluster) AskUnforced(q Question) Answer { return c.ask(q, (*check).unforced) }

// unforced adds the refusals that the option force overrides. Any replication job counts, even a disabled one.
func (k *check) unforced() {
	if !k.isVM() || !k.moves() {
		return
	}
	if k.values["ivshmem"] != "" && !k.live() {
		k.refuse(sharedMemory)
	}
	hasJobs := slices.ContainsFunc(k.jobs()[k.SID.Name()], func(job *section) bool { return !job.Unseen })
	if k.live() && hasJobs && k.jobToTarget() == nil && k.knowsJobs() {
		k.refuse(replicaLive)
	}
}

// liveState checks that QEMU can transfer the state of a running VM.
func (k *check) liveState() {
	for _, key := range []string{"amd-sev", "intel-tdx", "ivshmem"} {
		if k.values[key] != "" {
			k.refuse(stateLive, key)
		}
	}
	k.threadedRBD()
	if guestconf.Options(k.values["vga"], "type")["clipboard"] != "vnc" {
		return
	}
	switch machine := k.machineVersion(); {
	case isBefore(machine, "10.1"), isBefore(k.host(k.From).release, "9.0"):
		k.refuse(clipboardLive)
	case machine == "":
		k.addUnknown(Setting, "with its VNC clipboard, it can migrate only if it was started with QEMU 10.1 or later")
	}
}

// threadedRBD notes a fault of the QEMU of Proxmox VE 9.0, which is described in docs/design/limits.md. It is no doubt,
// because it depends neither on the target nor on anything that a node publishes about the running QEMU.
func (k *check) threadedRBD() {
	if k.host(k.From).release != "9.0" {
		return
	}
	for _, device := range k.guest.usedDevices("vm") {
		s := k.storage(device.storage)
		usesLibrbd := s != nil && s.Kind == "rbd" && !s.UsesKernelRBD("vm", device.key)
		if usesLibrbd && guestconf.IsTrue(guestconf.Options(k.values[device.key])["iothread"]) {
			k.addUnknown(Storage, "it has a Ceph disk with an I/O thread, with which QEMU 10.0.2 can crash in a live migration")
		}
	}
}

// pinnedMachine matches a machine type with a version of QEMU, such as pc-q35-9.2+pve1.
var pinnedMachine = regexp.MustCompile(`-(\d+\.\d+)`)

// machineVersion returns the version to which a VM is pinned, or "".
func (k *check) machineVersion() string {
	if m := pinnedMachine.FindStringSubmatch(k.values["machine"]); m != nil {
		return m[1]
	}
	return ""
}

// isBefore reports whether two versions of the form "9.2" are known, and the first is older.
func isBefore(version, other string) bool {
	return version != "" && other != "" && !release.AtLeast(version+".0", other+".0")
}

// passingRules depend on the state of a storage, or on the direction of a replication job, which a move reverses.
var passingRules = []rule{storageInactive, snapshotLive, jobRemoved, jobFails}

// AskBack returns what would speak against the opposite move after the move of the question. It leaves out what is likely
// to have changed by then.
func (c *Cluster) AskBack(q Question) []Reason {
	c.Load(q.SID, q.From)
	q.From, q.To = q.To, q.From
	return slices.DeleteFunc(c.Ask(q).Reasons, func(r Reason) bool {
		passes := slices.ContainsFunc(passingRules, func(by rule) bool { return Refusals[by].Name == r.Rule })
		return passes || r.Verdict != No && r.Doubt != MayCrash
	})
}
