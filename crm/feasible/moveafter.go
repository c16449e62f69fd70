package feasible

import (
	"fmt"
	"slices"

	"pveha/cfgparse"
	"pveha/internal/guestconf"
	"pveha/internal/ha"
)

// MoveLimit is a reason why the option move-after of a health policy does not move a guest, or may not.
type MoveLimit struct {
	Lost    Subject // [Storage] or [Network]
	Storage string  // the storage whose loss it is about; "" for any
	Verdict Verdict // [No] or [Unknown]
	Why     string  // a clause that does not name the guest
}

// Text describes the limit for some guests.
func (l MoveLimit) Text(guests string) string {
	event := "the loss of a link"
	switch {
	case l.Storage != "":
		event = "the loss of storage '" + l.Storage + "'"
	case l.Lost == Storage:
		event = "the loss of a storage"
	}
	if l.Verdict == No {
		return fmt.Sprintf("%s cannot be moved after %s: %s", guests, event, l.Why)
	}
	return fmt.Sprintf("whether %s can be moved after %s is not checked: %s", guests, event, l.Why)
}

// MoveLimits predicts from the files what the LRM decides when a link or a storage is lost. homes maps each guest to
// its node. A guest without an entry in the result can be moved, provided that another node can take it.
func MoveLimits(read func(name string) ([]byte, error), homes map[ha.SID]string) map[ha.SID][]MoveLimit {
	c := ofFiles(read)
	all := map[ha.SID][]MoveLimit{}
	for sid, node := range homes {
		if sid.Guestless() {
			continue
		}
		if limits := c.check(Question{SID: sid, From: node, To: node}).moveLimits(); limits != nil {
			all[sid] = limits
		}
		delete(c.configs, sid)
	}
	return all
}

func (k *check) moveLimits() (limits []MoveLimit) {
	if k.guest.err != nil || k.file(storageFile).err != nil {
		const why = "a configuration file cannot be read"
		return []MoveLimit{{Lost: Storage, Verdict: Unknown, Why: why}, {Lost: Network, Verdict: Unknown, Why: why}}
	}
	var unshared, disks []volume
	connected := false
	for _, s := range k.guest.lines {
		inUse := s.snapshot == "" && k.guest.current[s.key] == s.value
		connected = connected || inUse && s.name() == "net" && parseNetDevice(s.value).isConnected()
		if !guestconf.IsVolume(k.SID.Type(), s.name()) {
			continue
		}
		switch v := volumeOf(s); {
		case v.ID == "none":
		case !k.isShared(v):
			unshared = append(unshared, v)
		case inUse && v.isDisk() && v.name() != "unused":
			disks = append(disks, v)
		}
	}
	if unshared == nil {
		return k.stopLimits(disks)
	}
	limits = append(limits, MoveLimit{Lost: Storage, Verdict: No, Why: notShared(unshared[0])})
	if connected {
		limits = append(limits, k.linkLimit(unshared))
	}
	return limits
}

func (k *check) isShared(v volume) bool {
	if v.Storage == "" {
		return v.Shared
	}
	s := k.storage(v.Storage)
	return s != nil && s.shared() == Yes
}

func notShared(v volume) string {
	if v.Storage == "" {
		return v.place() + " is not marked as shared"
	}
	return fmt.Sprintf("%s is on storage '%s', which is not shared", v.place(), v.Storage)
}

// linkLimit is for a guest whose configuration cannot be handed over, so that only a migration can move it.
func (k *check) linkLimit(unshared []volume) MoveLimit {
	for _, v := range unshared {
		refusedPath := v.IsPath() && (k.isVM() || v.snapshot == "")
		if refusedPath || v.CD && !v.isCloudInit() {
			return MoveLimit{Lost: Network, Verdict: No, Why: notShared(v) + ", and a migration does not copy it"}
		}
	}
	why := notShared(unshared[0]) + ", so the move fails if the bridge also carries the node's address"
	return MoveLimit{Lost: Network, Verdict: Unknown, Why: why}
}

// stopLimits returns the worst limit for each storage of the disks.
func (k *check) stopLimits(disks []volume) (limits []MoveLimit) {
	for _, v := range disks {
		verdict, why := k.stopVerifiable(k.storage(v.Storage), v)
		limit := MoveLimit{Lost: Storage, Storage: v.Storage, Verdict: verdict, Why: why}
		switch i := slices.IndexFunc(limits, func(l MoveLimit) bool { return l.Storage == v.Storage }); {
		case verdict == Yes:
		case i < 0:
			limits = append(limits, limit)
		case verdict == No:
			limits[i] = limit
		}
	}
	return limits
}

// stopVerifiable reports whether the stop of the guest can be verified while the storage of a disk is lost. That is
// impossible while the kernel keeps requests for it.
func (k *check) stopVerifiable(s *section, v volume) (_ Verdict, why string) {
	const hangs = "the stop cannot be verified while %s hangs"
	// swtpm opens the state of a TPM as a file or a device (qemu-server, QemuServer.pm start_swtpm).
	openedByQEMU := k.isVM() && v.name() != "tpmstate"
	usesLibiscsi := s.Kind == "iscsidirect" || s.Kind == "zfs"
	switch {
	case s.UsesKernelRBD(k.SID.Type(), ""):
		return No, fmt.Sprintf(hangs, "the kernel's RBD client")
	case s.UsesKernelRBD(k.SID.Type(), v.key):
		return No, fmt.Sprintf(hangs, "the kernel's RBD client, which holds the TPM state,")
	case usesLibiscsi && v.name() == "tpmstate": // qemu-server, Drive.pm drive_uses_qsd_fuse
		return No, fmt.Sprintf(hangs, "the FUSE export of the TPM state")
	case s.Kind == "cephfs":
		return No, fmt.Sprintf(hangs, "CephFS")
	case s.Kind == "nfs" && !isSoftMount(s.Get("options")):
		return No, fmt.Sprintf(hangs, "a hard NFS mount")
	case openedByQEMU && (usesLibiscsi || s.Kind == "rbd"): // QEMU has its own client
		return Yes, ""
	}
	return Unknown, "that needs the kernel to fail the requests instead of queuing them"
}

// isSoftMount reports whether the options of an NFS mount make requests fail. The last one counts (nfs(5)).
func isSoftMount(options string) (soft bool) {
	for _, option := range cfgparse.SplitList(options) {
		switch option {
		case "soft", "softerr":
			soft = true
		case "hard":
			soft = false
		}
	}
	return soft
}
