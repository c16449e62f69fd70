package feasible

import (
	"slices"
	"strings"

	"pveha/internal/ha"
)

const (
	storageFile     = "storage.cfg"
	replicationFile = "replication.cfg"
)

// The types of storage of pve-storage 9.1 and 8.4. Any other is a plugin, whose code may declare it shared.
var (
	alwaysShared = strings.Fields("cephfs cifs drbd glusterfs iscsi iscsidirect nfs pbs rbd zfs")
	mayBeShared  = strings.Fields("btrfs dir esxi lvm")
	neverShared  = strings.Fields("lvmthin zfspool")
)

// volume is a disk, an image or another file on a storage.
type volume struct {
	key, storage, name string
	content            string // what the storage must be allowed to hold; "": not checked
	replicate          bool
}

// volumeOf splits "STORAGE:NAME". A bare name is a file of the storage "local".
func volumeOf(key, id string) volume {
	storage, name, named := strings.Cut(id, ":")
	if !named {
		storage, name = "local", id
	}
	return volume{key: key, storage: storage, name: name}
}

// drive checks a disk or CD drive of a VM.
func (k *check) drive(key, value string) {
	p := parts(value, "file", "volume")
	id := p["file"]
	v := volumeOf(key, id)
	base, _, _ := strings.Cut(v.name, ".")
	switch {
	case id == "none":
	case id == "":
		k.say(Unknown, Setting, "its setting '%s' is not understood", key)
	case id == "cdrom", strings.HasPrefix(id, "/"):
		k.path(key, id, isTrue(p["shared"]))
	case strings.HasSuffix(base, "cloudinit"): // it is made anew
		k.usable(v.storage, k.To)
	case p["media"] == "cdrom", key == "cdrom":
		if k.sameFile(v) && k.moves() {
			k.say(No, Storage, "a migration refuses the local CD image of %s", key)
		}
	default:
		if key != "vmstate" {
			v.content = "images"
		}
		v.replicate = p["replicate"] == "" || isTrue(p["replicate"])
		k.disk(v)
	}
}

// mount checks a mount point of a container.
func (k *check) mount(key, value string) {
	p := parts(value, "volume")
	switch id := p["volume"]; {
	case id == "":
		k.say(Unknown, Setting, "its setting '%s' is not understood", key)
	case strings.HasPrefix(id, "/"):
		k.path(key, id, isTrue(p["shared"]))
	default:
		v := volumeOf(key, id)
		v.replicate = p["replicate"] == "" || isTrue(p["replicate"])
		k.disk(v)
	}
}

// unused checks a detached disk. A start does not need it, but a migration takes it along.
func (k *check) unused(key, value string) {
	if id := parts(value, "file", "volume")["file"]; k.moves() && !strings.HasPrefix(id, "/") {
		k.usable(volumeOf(key, id).storage, k.To)
	}
}

// snippet checks a hook script, or the files of cloud-init.
func (k *check) snippet(key, value string) {
	for part := range strings.SplitSeq(value, ",") {
		k.sameFile(volumeOf(key, part[strings.IndexByte(part, '=')+1:]))
	}
}

// path checks a device or folder of the node. shared is the claim that all nodes have it.
func (k *check) path(key, path string, shared bool) {
	switch {
	case shared:
	case k.moves():
		k.say(No, Storage, "a migration refuses %s of %s, which is not marked as shared", path, key)
	default:
		k.local(Storage, "%s of %s is a path of its own node", path, key)
	}
}

// sameFile checks a file that an administrator may have copied to every node. It reports whether
// the storage is known not to be shared.
func (k *check) sameFile(v volume) (local bool) {
	s, usable := k.usable(v.storage, k.To)
	if !usable || s.shared() == Yes {
		return false
	}
	k.local(Storage, "%s:%s may be missing there: that storage is not shared", v.storage, v.name)
	return s.shared() == No
}

// disk checks a volume that belongs to the guest.
func (k *check) disk(v volume) {
	s, usable := k.usable(v.storage, k.To)
	if s.kind == "zfspool" && v.replicate && !k.atHome() {
		k.noReplica = k.replicatedElsewhere()
	}
	switch {
	case !usable:
	case v.content != "" && !s.allows("content", v.content):
		k.say(No, Storage, "storage '%s' may not hold %s", v.storage, v.content)
	case k.atHome(), k.moves(), s.shared() == Yes: // a migration copies it
	case s.shared() == Unknown:
		k.say(Unknown, Storage, "storage '%s' is of type '%s', which may or may not be shared", v.storage, s.kind)
	case s.kind != "zfspool" || !v.replicate:
		k.say(No, Storage, "its disk on storage '%s' is local, and has no replica", v.storage)
	default:
		k.replica(v)
	}
}

func (s section) shared() Verdict {
	switch {
	case slices.Contains(neverShared, s.kind):
		return No
	case slices.Contains(alwaysShared, s.kind), s.flag("shared"):
		return Yes
	case slices.Contains(mayBeShared, s.kind):
		return No
	}
	return Unknown
}

// usable checks that a node has a storage, and the one that this is based on.
func (k *check) usable(id, node string) (s section, usable bool) {
	s, usable = k.enabled(id, node)
	if base, _, _ := strings.Cut(s.get("base"), ":"); usable && base != "" {
		_, usable = k.enabled(base, node)
	}
	return s, usable
}

func (k *check) enabled(id, node string) (s section, enabled bool) {
	file := k.file(storageFile)
	s, exists := file.byID[id]
	if id == "local" && s.kind != "dir" { // it always exists
		s, exists = section{kind: "dir"}, true
	}
	reported := k.host(node).reported
	switch {
	case file.doubt != nil:
		k.say(Unknown, Storage, "%v", file.doubt)
	case !exists:
		k.say(No, Storage, "storage '%s' does not exist", id)
	case s.flag("disable"):
		k.say(No, Storage, "storage '%s' is disabled", id)
	case id != "local" && !s.allows("nodes", node):
		k.say(No, Storage, "storage '%s' is not enabled there", id)
	case reported == 0:
		k.inactive = append(k.inactive, id)
		k.say(Unknown, Storage, "pvestatd does not report there which storage is active")
		return s, true
	case k.sent(storageRow, node+"/"+id) < reported-recent: // no line says "inactive"; the last one stays for 300 s
		k.inactive = append(k.inactive, id)
		k.say(No, Storage, "storage '%s' is not active there", id)
	default:
		return s, true
	}
	return s, false
}

func (c *Cluster) readJobs() map[string][]section {
	jobs := map[string][]section{}
	for id, job := range c.file(replicationFile).byID {
		guest, _, _ := strings.Cut(id, "-")
		jobs[guest] = append(jobs[guest], job)
	}
	return jobs
}

// active reports whether a job of replication runs.
func (s section) active() bool { return !s.flag("disable") && s.get("remove_job") == "" }

// feeds reports whether a job is between the two nodes of the question.
func (k *check) feeds(job section) bool {
	return job.get("target") == k.To || job.get("source") == k.To && job.get("target") == k.From
}

// replicatedElsewhere reports whether the guest has jobs that run, and none of them for the node.
func (k *check) replicatedElsewhere() bool {
	jobs := k.jobs()[k.SID.Name()]
	return k.file(replicationFile).doubt == nil && slices.ContainsFunc(jobs, section.active) &&
		!slices.ContainsFunc(jobs, func(job section) bool { return job.active() && k.feeds(job) })
}

// replica checks that a job replicates a disk to the node. Whether and when it last ran is known
// only on the guest's node. After a recovery the job still points from the old node to the new one.
func (k *check) replica(v volume) {
	verdict := No
	for _, job := range k.jobs()[k.SID.Name()] {
		switch {
		case !k.feeds(job), job.get("remove_job") == "full":
		case job.active():
			verdict = Yes
		case verdict == No:
			verdict = Unknown
		}
	}
	switch doubt := k.file(replicationFile).doubt; {
	case doubt != nil:
		k.say(Unknown, Storage, "%v", doubt)
	case verdict == Yes:
		k.say(Yes, Storage, "it starts from its replica on storage '%s', if the job has run: later writes are lost", v.storage)
	case verdict == Unknown:
		k.say(Unknown, Storage, "its replication to there is switched off: the replica is old or missing")
	default:
		k.say(No, Storage, "its disk on storage '%s' is local, and has no replica there", v.storage)
	}
}

// Inactive returns the storages that a guest needs on its own node, and that are enabled there but not known to
// be active. After a boot they may still come.
func (c *Cluster) Inactive(sid ha.SID, node string) []string {
	k := &check{Cluster: c, Question: Question{SID: sid, From: node, To: node}, guest: c.config(sid, node)}
	k.settings()
	return k.inactive
}
