package quiet

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"pveha/internal/ha"
	"pveha/internal/process"
)

// role is what a process is to its guest, and so how it is ended.
type role int

const (
	roleQEMU      role = iota + 1 // by its monitor
	roleHelper                    // of a VM, such as swtpm and virtiofsd: by SIGTERM, after the QEMU
	roleContainer                 // of a container, its monitor or its unit: by SIGKILL
	roleActor                     // a worker, a task, or a child of one: by SIGKILL
	roleSpared                    // cleans up after a VM, and starts none: not at all
)

// identity names a process even after its ID was used again.
type identity struct {
	pid   int
	start uint64
}

// member is a process that belongs to a guest.
type member struct {
	identity
	parent int
	sid    ha.SID // "" for the action program, which works only on managed guests
	role   role   // 0: it is not known to belong to any guest
	handle *process.Handle
}

func (m *member) compare(o *member) int {
	return cmp.Or(cmp.Compare(m.role, o.role), cmp.Compare(m.sid, o.sid), cmp.Compare(m.pid, o.pid))
}

// describe says why a member that is alive prevents the proof.
func (m *member) describe(q *quit) string {
	if m.role == roleQEMU && q != nil {
		return fmt.Sprintf("%s has not flushed its disks and ended; its storage may hang", m.sid)
	}
	return fmt.Sprintf("process %d of %s does not end; its storage may hang", m.pid, cmp.Or(string(m.sid), "a worker"))
}

// How Proxmox VE marks the processes of a guest: QemuServer.pm, vm_start_nolock; lxc-pve-prestart-hook and
// pve-container@.service; RESTEnvironment.pm, fork_worker.
var (
	vmGroup        = regexp.MustCompile(`(?m)^0::/qemu\.slice/(\d+)\.scope(/|$)`)
	containerGroup = regexp.MustCompile(`(?m)^0::(?:/lxc(?:\.monitor)?/|/system\.slice/[^/]*/pve-container(?:-debug)?@)(\d+)(/|\.service|$)`)
	cleanUpGroup   = regexp.MustCompile(`(?m)^0::/system\.slice/qmeventd\.service$`)
	pidFile        = regexp.MustCompile(`^(?:/var)?/run/qemu-server/(\d+)\.pid$`)
	taskTitle      = regexp.MustCompile(`^task UPID:[^:]+:[0-9A-F]+:[0-9A-F]+:[0-9A-F]+:[^:]+:(\d+):`)
)

// classify sets the guest and the role of a process, as far as the process itself tells them. The control group of a
// container comes first, since its processes can call themselves what they like.
func (r *run) classify(m *member, group string, args []string) {
	id := func(pattern *regexp.Regexp, text string) string {
		if match := pattern.FindStringSubmatch(text); match != nil {
			return match[1]
		}
		return ""
	}
	title, qemu := strings.Join(args, " "), ""
	if i := slices.Index(args, "-pidfile"); i > 0 && i+1 < len(args) && (strings.HasSuffix(args[0], "kvm") || strings.Contains(args[0], "qemu-")) {
		qemu = id(pidFile, args[i+1])
	}
	switch words := strings.Fields(title); {
	case id(containerGroup, group) != "":
		m.sid, m.role = ha.SID("ct:"+id(containerGroup, group)), roleContainer
	case qemu != "":
		m.sid, m.role = ha.SID("vm:"+qemu), roleQEMU
	case id(taskTitle, title) != "":
		if m.sid, m.role = ha.SID("vm:"+id(taskTitle, title)), roleActor; !r.manages(m.sid) {
			m.sid = ha.SID("ct:" + m.sid.Name())
		}
	case id(vmGroup, group) != "":
		m.sid, m.role = ha.SID("vm:"+id(vmGroup, group)), roleHelper
	case cleanUpGroup.MatchString(group):
		m.role = roleSpared
	case len(words) > 0 && (words[0] == r.Action || strings.HasSuffix(words[0], "perl") && slices.Contains(words[:min(len(words), 3)], r.Action)):
		m.role = roleActor
	}
}

func (r *run) manages(sid ha.SID) bool {
	_, found := slices.BinarySearch(r.guests, sid)
	return found
}

// look adds the processes that belong to the guests to the members.
func (r *run) look() error {
	all, err := r.processes()
	if err == nil {
		err = r.addLockHolders(all)
	}
	if err != nil {
		return err
	}
	for _, m := range all {
		if inherit(all, m); m.role == 0 || m.role == roleSpared || m.sid != "" && !r.manages(m.sid) {
			continue
		}
		if err := r.add(m); err != nil {
			return err
		}
	}
	return nil
}

// processes returns all of them but this one.
func (r *run) processes() (map[int]*member, error) {
	pids, err := r.proc().List()
	if err != nil {
		return nil, err
	}
	all := map[int]*member{}
	for _, pid := range pids {
		state, err1 := r.proc().State(pid)
		group, err2 := r.proc().Read(pid, "cgroup")
		args, err3 := r.proc().Arguments(pid)
		if err := errors.Join(err1, err2, err3); err != nil {
			return nil, err
		}
		if pid != os.Getpid() && state != (process.State{}) {
			all[pid] = &member{identity: identity{pid, state.Start}, parent: state.Parent}
			r.classify(all[pid], string(group), args)
		}
	}
	return all, nil
}

// addLockHolders makes each process an actor that has a lock of a guest, or waits for it.
func (r *run) addLockHolders(all map[int]*member) error {
	held := map[string]ha.SID{}
	for _, sid := range r.guests {
		files, err := r.HeldLocks(sid)
		if err != nil {
			return err
		}
		for _, file := range files {
			if real, err := filepath.EvalSymlinks(file); err == nil {
				held[real] = sid
			}
		}
	}
	for pid, m := range all {
		if len(held) == 0 || m.role != 0 && (m.role != roleActor || m.sid != "") {
			continue
		}
		for _, file := range r.proc().OpenFiles(pid) {
			if sid := held[file]; sid != "" {
				m.sid, m.role = sid, roleActor
			}
		}
	}
	return nil
}

// inherit makes the descendants of an actor actors too, unless they are known to be something else.
func inherit(all map[int]*member, m *member) {
	for above := all[m.parent]; m.role == 0 && above != nil && above.start <= m.start; above = all[above.parent] {
		if above.role == roleActor {
			m.sid, m.role = above.sid, roleActor
		} else if above.role != 0 {
			return
		}
	}
}

// add makes a process a member. One that was a member may have become a QEMU since.
func (r *run) add(m *member) error {
	if m.role == roleContainer {
		if err := r.volumes.note(r.proc(), m.pid, m.sid); err != nil {
			return err
		}
	}
	if known := r.members[m.identity]; known != nil {
		if m.role == roleQEMU {
			known.role = roleQEMU
		}
		return nil
	}
	var err error
	if m.handle, err = process.Open(m.pid); errors.Is(err, syscall.ESRCH) {
		return nil
	} else if err != nil {
		return err
	}
	if now, err := r.proc().State(m.pid); err != nil || now.Start != m.start { // the ID was used again
		return errors.Join(err, m.handle.Close())
	}
	r.members[m.identity] = m
	return nil
}
