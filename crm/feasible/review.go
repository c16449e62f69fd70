package feasible

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"pveha/internal/guest"
	"pveha/internal/guestconf"
	"pveha/internal/ha"
)

// Problem is a line that makes an answer unknown, or that Proxmox VE does not read as it was meant.
type Problem struct {
	File string // in the cluster file system
	Line int    // 0: the whole file
	SID  ha.SID // of a guest's configuration
	Text string
	// Foreign means that the line may be valid, but uses a word that this package does not know.
	Foreign bool
}

// Job is a replication job that is meant to run.
type Job struct {
	ID       string
	SID      ha.SID
	Node     string // of the guest, where the job runs and has its state
	Target   string
	Schedule string // "" for the default
}

// SharedFile is an ISO image or a snippet on a shared storage, without which a guest does not start.
type SharedFile struct {
	SID       ha.SID
	Volume    string
	Dir, Path string // on every node; the directory is there while the storage is mounted
}

// Review holds the problems found in the configuration of some guests, and the jobs, files and
// storages that can be verified only on a node.
type Review struct {
	Problems []Problem
	Jobs     []Job
	Files    []SharedFile
	Shared   map[string][]ha.SID // the guests on each shared storage, listed once per disk
}

// Examine reviews the files that determine where the given guests can run. homes maps each guest to
// its node. Unreadable files are skipped.
func Examine(read func(name string) ([]byte, error), homes map[ha.SID]string) (r Review) {
	c := ofFiles(read)
	for _, name := range []string{storageFile, replicationFile, mappingFile("pci"), mappingFile("usb"), mappingFile("directory")} {
		for _, p := range c.file(name).Problems {
			r.Problems = append(r.Problems, Problem{File: name, Line: p.Line, Text: p.Text, Foreign: p.Foreign})
		}
	}
	if _, err := c.sdn(); err != nil {
		r.Problems = append(r.Problems, Problem{File: sdnFile, Text: err.Error(), Foreign: true})
	}
	r.Shared = map[string][]ha.SID{}
	plugins := map[string]*section{}
	for _, sid := range slices.Sorted(maps.Keys(homes)) {
		k := c.check(Question{SID: sid, From: homes[sid], To: homes[sid]})
		r.Problems, r.Files = append(r.Problems, k.oddLines()...), append(r.Files, k.sharedFiles()...)
		for _, job := range c.jobs()[sid.Name()] {
			if target := job.Get("target"); job.runs() && !job.Unseen && target != k.From {
				r.Jobs = append(r.Jobs, Job{job.ID, sid, k.From, target, job.Get("schedule")})
			}
		}
		for _, v := range k.volumes() {
			if s := c.storage(v.Storage); s != nil && s.shared() == Unknown {
				plugins[s.ID] = s
			} else if s != nil && s.shared() == Yes && v.isDisk() {
				r.Shared[s.ID] = append(r.Shared[s.ID], sid)
			}
		}
		delete(c.configs, sid)
	}
	for _, id := range slices.Sorted(maps.Keys(plugins)) {
		text := fmt.Sprintf("the type '%s' is not known, and storage '%s' is not marked as shared", plugins[id].Kind, id)
		r.Problems = append(r.Problems, Problem{File: storageFile, Line: plugins[id].Line, Text: text, Foreign: true})
	}
	return r
}

// oddLines returns the lines of the guest's configuration that are not understood.
func (k *check) oddLines() (problems []Problem) {
	note := func(line int, foreign bool, text string) {
		problems = append(problems, Problem{File: k.guest.file, Line: line, SID: k.SID, Text: text, Foreign: foreign})
	}
	for _, l := range k.guest.flawed {
		note(l.Number, l.Foreign, l.text())
	}
	for _, s := range k.guest.lines {
		if s.snapshot == "" && !isKnown(k.SID.Type(), s.name()) {
			note(s.line, true, fmt.Sprintf("the setting '%s' is not known", s.key))
		}
	}
	slices.SortFunc(problems, func(a, b Problem) int { return cmp.Compare(a.Line, b.Line) })
	return problems
}

// contentDirs are where a storage keeps files, unless it has "content-dirs" (pve-storage, Storage/Plugin.pm).
var contentDirs = map[string]string{"iso": "template/iso", "snippets": "snippets"}

// startVolumes returns the storage volumes that the guest needs in order to start.
func (k *check) startVolumes() []volume {
	all := slices.DeleteFunc(k.volumes(), func(v volume) bool { return v.snapshot != "" || v.name() == "unused" })
	ids := []string{k.values["hookscript"]}
	if slices.ContainsFunc(all, volume.isCloudInit) {
		ids = append(ids, snippetsOf(k.values["cicustom"])...)
	}
	for _, id := range ids {
		all = append(all, volumeOf(setting{value: id}))
	}
	return slices.DeleteFunc(all, func(v volume) bool { return v.Storage == "" })
}

// SharedFiles returns only [Review.Files]. It does not parse a configuration that cannot name such a file.
func SharedFiles(read func(name string) ([]byte, error), homes map[ha.SID]string) (files []SharedFile) {
	c := ofFiles(read)
	for _, sid := range slices.Sorted(maps.Keys(homes)) {
		name, err := guest.ConfigName(sid, homes[sid])
		if err != nil {
			continue
		}
		text, _ := read(name) // a prediction reports a file that cannot be read
		if bytes.Contains(text, []byte(":iso/")) || bytes.Contains(text, []byte(":snippets/")) {
			files = append(files, c.check(Question{SID: sid, From: homes[sid], To: homes[sid]}).sharedFiles()...)
		}
	}
	return files
}

func (k *check) sharedFiles() (files []SharedFile) {
	for _, v := range k.startVolumes() {
		kind, name, _ := strings.Cut(v.File, "/")
		s := k.storage(v.Storage)
		if s == nil || s.shared() != Yes || s.Get("path") == "" || contentDirs[kind] == "" || strings.Contains(name, "/") {
			continue
		}
		dir := path.Join(s.Get("path"), cmp.Or(guestconf.Options(s.Get("content-dirs"))[kind], contentDirs[kind]))
		files = append(files, SharedFile{k.SID, v.ID, dir, dir + "/" + name})
	}
	return files
}
