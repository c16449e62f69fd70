package feasible

import (
	"regexp"
	"slices"
	"strings"

	"pveha/internal/guestconf"
)

// volume is a disk, an image, a file or a path that a setting names.
type volume struct {
	setting
	guestconf.Volume
}

func volumeOf(s setting) volume { return volume{s, guestconf.ParseVolume(s.key, s.value)} }

// isCloudInit reports whether the volume is a cloud-init drive, which is regenerated if it is
// missing.
func (v volume) isCloudInit() bool {
	return strings.Contains(v.File, "cloudinit") && cloudInitPattern.MatchString(v.File)
}

// isGuestCD reports whether a CD drive has a volume of a guest instead of an ISO image, such as a cloud-init drive that a
// migration has renamed. It is neither replicated nor regenerated (qemu-server, QemuConfig.pm get_replicatable_volumes).
func (v volume) isGuestCD() bool {
	return v.CD && !v.isCloudInit() && !strings.HasPrefix(v.File, "iso/") && ownerPattern.MatchString(v.File)
}

// isDisk reports whether the volume is a disk with guest data on a storage.
func (v volume) isDisk() bool { return v.Storage != "" && !v.CD && !v.isCloudInit() }

// place names the setting.
func (v volume) place() string {
	if v.snapshot != "" {
		return v.key + " in snapshot '" + v.snapshot + "'"
	}
	return v.key
}

// Patterns for the volume names that pve-storage assigns. The name of a linked clone begins with
// the name of its base volume.
var (
	ownerPattern     = regexp.MustCompile(`(?:^|/)(\d+)/[^/]+$|(?:^|/)(?:vm|base|subvol|basevol)-(\d+)-[^/]+$`)
	cloudInitPattern = regexp.MustCompile(`(?:^|/)(?:vm-\d+-)?cloudinit(?:\.(?:raw|qcow2?|qed|vmdk|cloop))?$`)
	clonePattern     = regexp.MustCompile(`(?:^|/)base(?:vol)?-\d+-[^/]+/`)
)

// otherOwner returns the guest to which a volume belongs, "" if that is this one or is not known.
func (q Question) otherOwner(v volume) string {
	if m := ownerPattern.FindStringSubmatch(v.File); len(m) == 3 && m[1]+m[2] != q.SID.Name() {
		return m[1] + m[2]
	}
	return ""
}

// volumes returns all volumes in the configuration, including those of snapshots. Unless the guest
// migrates live, pending changes count as applied, because a stop applies them.
func (k *check) volumes() (all []volume) {
	for _, s := range k.guest.lines {
		if guestconf.IsVolume(k.SID.Type(), s.name()) && (s.snapshot != "" || k.live() || k.values[s.key] == s.value) {
			all = append(all, volumeOf(s))
		}
	}
	return all
}

// attached checks a volume that a start needs.
func (k *check) attached(v volume) {
	switch {
	case v.name() == "unused", v.ID == "none":
		return
	case v.ID == "":
		k.addUnknown(Setting, "its setting '%s' is not understood", v.key)
		return
	case v.IsPath():
		k.leavesData = k.leavesData || !v.Shared && !v.CD && !k.atHome()
		if !k.lacksFile(v.key, v.ID) && !v.Shared {
			k.local(Storage, "%s of %s is a path of its own node", v.ID, v.key)
		}
		return
	}
	s, usable := k.usable(v.Storage)
	isShared := s != nil && s.shared() == Yes && s.ID != "local"
	k.leavesData = k.leavesData || (v.isDisk() || v.isGuestCD()) && !isShared && !k.atHome()
	if s != nil && s.Kind == "zfspool" && v.isDisk() && v.Replicate && !k.atHome() {
		k.noReplica = k.replicatedElsewhere()
	}
	mountsDir := !k.isVM() && strings.Contains(v.File, "subvol-") // a start does not check its content type
	switch {
	case !usable, !mountsDir && !k.holds(s, v), v.isCloudInit():
	case v.CD && !v.isGuestCD():
		k.sameFile(s, v)
	case k.atHome():
	case s.ID == "local" && s.Flag("shared"):
		k.risk(Storage, "storage 'local' is marked as shared, but /var/lib/vz is a directory of each node")
	case s.shared() == Yes, k.moves(): // a migration copies it
	case s.shared() == Unknown:
		k.unknownType(s)
	case v.CD:
		k.refuse(diskLeftBehind, v.Storage, ": "+v.key+" is a CD drive, and only the name vm-ID-cloudinit would have it regenerated")
	case s.Kind != "zfspool" || !v.Replicate:
		k.refuse(diskLeftBehind, v.Storage, "")
	default:
		k.replica(v)
	}
}

// sameFile checks a file that an administrator may have copied to every node.
func (k *check) sameFile(s *section, v volume) {
	isShared := s.shared() == Yes && s.ID != "local"
	if !isShared && !k.nodeFile(v.key, v.ID) {
		k.local(Storage, "%s:%s may be missing there: that storage is not shared", v.Storage, v.File)
	}
}

// hookScript checks the hook script. It is run from the directory of its storage, whatever state that has
// (pve-guest-common, GuestHelpers.pm check_hookscript).
func (k *check) hookScript(key, value string) {
	inner := &check{Cluster: k.Cluster, Question: k.Question}
	inner.snippet(key, value)
	k.inactive = append(k.inactive, inner.inactive...)
	for _, r := range inner.reasons {
		isCertain := r.Rule == Refusals[storageMissing].Name || r.Rule == Refusals[fileMissing].Name
		if r.Verdict == No && !isCertain {
			k.risk(Storage, "its hook script may be missing: %s", r.Text)
		} else {
			k.add(r)
		}
	}
}

// snippets checks the files from which a start makes the drive of cloud-init.
func (k *check) snippets(key, value string) {
	if !k.live() && slices.ContainsFunc(k.volumes(), func(v volume) bool { return v.snapshot == "" && v.isCloudInit() }) {
		for _, id := range snippetsOf(value) {
			k.snippet(key, id)
		}
	}
}

func snippetsOf(value string) (ids []string) {
	for part := range strings.SplitSeq(value, ",") {
		ids = append(ids, part[strings.IndexByte(part, '=')+1:])
	}
	return ids
}

func (k *check) snippet(key, id string) {
	if v := volumeOf(setting{key: key, value: id}); v.Storage == "" {
		k.addUnknown(Setting, "its setting '%s' is not understood", key)
	} else if s, usable := k.usable(v.Storage); usable {
		k.sameFile(s, v)
	}
}

// transfer makes the additional checks of a migration. Unlike a start, a migration examines every
// volume, including unused volumes and those of snapshots.
func (k *check) transfer() {
	all, claimed := k.volumes(), map[string]bool{}
	for _, v := range all {
		claimed[v.ID] = claimed[v.ID] || v.Shared
	}
	job := k.jobToTarget()
	for _, v := range all {
		switch {
		case v.Storage != "":
			k.copies(v, job != nil)
		case !v.IsPath():
		case k.isVM() && !claimed[v.ID], !k.isVM() && !v.Shared && v.snapshot == "":
			k.refuse(localPath, v.ID, v.place())
		}
	}
	switch {
	case job == nil || job.Odd != 0 || job.Unseen:
	case job.Get("remove_job") != "":
		if k.isVM() {
			k.refuse(jobRemoved)
		}
	default:
		if why := k.unreplicable(); why != "" {
			k.refuse(jobFails, why)
		} else if r, _, _ := k.replicaOnTarget(); r.failing {
			k.risk(Storage, "a migration begins with the replication job %s, which %s", r.Job, r.Problem)
		}
	}
}

// copies checks that a move can leave a volume where it is, or take it along.
func (k *check) copies(v volume, hasJob bool) {
	inContainerSnapshot := !k.isVM() && v.snapshot != ""
	if s := k.file(storageFile).byID[v.Storage]; inContainerSnapshot && s != nil && s.shared() != No {
		return
	}
	s, enabled := k.enabled(v.Storage)
	switch {
	case !enabled, !inContainerSnapshot && !k.holds(s, v), s.shared() == Yes:
	case s.shared() == Unknown:
		k.unknownType(s)
	case !k.active(s), v.isCloudInit():
	case v.CD && v.snapshot == "":
		k.refuse(localImage, v.place(), " (eject it first)")
	case v.CD:
		k.refuse(localImage, v.place(), "")
	case k.otherOwner(v) != "":
		k.refuse(foreignVolume, v.key, k.otherOwner(v))
	case clonePattern.MatchString(v.File):
		k.refuse(linkedClone, v.key, v.Storage)
	case v.snapshot == "", v.key == "vmstate":
	case !s.sendsSnapshots(v):
		k.refuse(snapshotStuck, v.Storage)
	case k.live() && (s.Kind != "zfspool" || !hasJob && k.knowsJobs() || !k.replicates(v)):
		k.refuse(snapshotLive, v.Storage)
	}
}

// sendsSnapshots reports whether a copy of a volume can have its snapshots.
func (s *section) sendsSnapshots(v volume) bool {
	return s.Kind == "zfspool" || s.Kind == "btrfs" || strings.HasSuffix(v.File, ".qcow2") && !s.Flag("snapshot-as-volume-chain")
}
