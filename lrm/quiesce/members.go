package quiesce

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/lrm/remains"
)

// role is the relation of a process to a guest. It determines how the process is stopped.
type role int

const (
	roleQEMU      role = iota + 1 // the QEMU of a VM, stopped through its monitor
	roleHelper                    // a helper such as swtpm or virtiofsd, which gets SIGTERM after QEMU has exited
	roleContainer                 // a process of a container, its monitor or its unit, which gets SIGKILL
	roleActor                     // a worker, a task or a child of one, which gets SIGKILL
	roleSpared                    // cleans up after a VM and starts none, so it is left alone
	roleUnrelated                 // a task that does not touch managed guests, or a child of one; left alone
)

// member is a process that belongs to a guest.
type member struct {
	remains.Process
	parent  int
	leaders [2]int // of its process group and its session
	sid     ha.SID // "" for an actor that may work on any managed guest
	role    role   // 0: it is not known to belong to any guest
	gone    bool   // it is known to have ended
}

func (m *member) compare(o *member) int {
	return cmp.Or(cmp.Compare(m.role, o.role), cmp.Compare(m.sid, o.sid), cmp.Compare(m.PID, o.PID))
}

// describe returns the message for a member that has not exited.
func (m *member) describe(q *quit) string {
	if m.role == roleQEMU && q != nil {
		return fmt.Sprintf("%s has not flushed its disks and exited; its storage may hang", m.sid)
	}
	return fmt.Sprintf("process %d of %s does not exit; its storage may hang", m.PID, cmp.Or(string(m.sid), "a task or worker"))
}

// How Proxmox VE marks the processes of a guest: QemuServer.pm, vm_start_nolock; lxc-pve-prestart-hook and
// pve-container@.service; QemuServer/OVMF.pm and QSD.pm; VZDump.pm, exec_backup_task.
var (
	vmGroup        = regexp.MustCompile(`(?m)^0::/qemu\.slice/(\d+)\.scope(/|$)`)
	containerGroup = regexp.MustCompile(`(?m)^0::(?:/lxc(?:\.monitor)?/|/system\.slice/[^/]*/pve-container(?:-debug)?@)(\d+)(/|\.service|$)`)
	cleanUpGroup   = regexp.MustCompile(`(?m)^0::/system\.slice/qmeventd\.service$`)
	pidFile        = regexp.MustCompile(`^(?:/var)?/run/qemu-server/(\d+)\.pid$`)
	storageDaemon  = regexp.MustCompile(`^\S*qemu-storage-daemon .*/run/qemu-server/qsd-(?:vm-)?(\d+)[-.]`)
	backupLog      = regexp.MustCompile(`/vzdump/(?:qemu|lxc)-(\d+)\.log$`)
)

// classify derives the guest and the role of a process from its control group and command line. It checks for a
// container's control group first, because processes in a container can choose any command line.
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
	case strings.HasPrefix(title, taskPrefix):
		r.classifyTask(m, title)
	case id(storageDaemon, title) != "":
		m.sid, m.role = ha.SID("vm:"+id(storageDaemon, title)), roleHelper
	case id(vmGroup, group) != "":
		m.sid, m.role = ha.SID("vm:"+id(vmGroup, group)), roleHelper
	case cleanUpGroup.MatchString(group):
		m.role = roleSpared
	case len(words) > 0 && (words[0] == r.Action || strings.HasSuffix(words[0], "perl") && slices.Contains(words[:min(len(words), 3)], r.Action)):
		m.role = roleActor
	case commandConcerns(args, r.guests):
		m.role = roleActor
	}
}

func (r *run) classifyTask(m *member, title string) {
	sid, end := judgeTask(title, r.guests)
	if !end {
		m.role = roleUnrelated
		return
	}
	m.sid, m.role = sid, roleActor
	if sid == "" {
		m.sid = r.guestInBackup(m.PID)
	}
}

// guestInBackup returns the managed guest that a backup job is working on, or "". The job has the guest's log open
// for as long as it has locked its configuration. That guest must be reported as stopped even if it has no
// process, so that the LRM removes the lock after its return.
func (r *run) guestInBackup(pid int) ha.SID {
	for _, file := range r.proc().OpenFiles(pid) {
		if match := backupLog.FindStringSubmatch(file); match != nil {
			return firstManaged(match[1:], r.guests)
		}
	}
	return ""
}

func (r *run) manages(sid ha.SID) bool {
	_, found := slices.BinarySearch(r.guests, sid)
	return found
}

// scan scans all processes and adds those that belong to the guests to the members.
func (r *run) scan() error {
	all, err := r.processes()
	if err == nil {
		err = r.addLockHolders(all)
	}
	if err != nil {
		return err
	}
	r.addOrphans(all)
	for _, m := range all {
		inherit(all, m)
	}
	if err := r.volumes.noteTaskMounts(r.proc(), all); err != nil {
		return err
	}
	for _, m := range all {
		if m.role == 0 || m.role == roleSpared || m.role == roleUnrelated || m.sid != "" && !r.manages(m.sid) {
			continue
		}
		if err := r.add(m); err != nil {
			return err
		}
	}
	return nil
}

// processes classifies all processes except the calling one.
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
			all[pid] = &member{Process: remains.Process{PID: pid, Start: state.Start}, parent: state.Parent, leaders: [2]int{state.Group, state.Session}}
			r.classify(all[pid], string(group), args)
		}
	}
	return all, nil
}

// addLockHolders marks every process that holds or waits for a lock file of a guest as an actor.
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
		undecided := m.role == 0 || m.role == roleUnrelated || m.role == roleActor && m.sid == ""
		if len(held) == 0 || !undecided {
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

// addOrphans marks every process in the process group or session of an actor as an actor too. Each task leads one
// of the two (see fork_worker). This finds children that have lost their parent, such as one that a hook script has
// left in the background, or one that a task forked between the last scan and its kill.
func (r *run) addOrphans(all map[int]*member) {
	actors := map[int]*member{}
	for _, m := range r.members {
		reused := all[m.PID] != nil && all[m.PID].Start != m.Start
		if m.role == roleActor && !reused {
			actors[m.PID] = m
		}
	}
	for _, m := range all {
		for _, pid := range m.leaders {
			if leader := actors[pid]; leader != nil && m.role == 0 {
				m.sid, m.role = leader.sid, roleActor
			}
		}
	}
}

// inherit gives the role of an actor or of an unrelated task to its descendants, unless they are known to be
// something else.
func inherit(all map[int]*member, m *member) {
	for above := all[m.parent]; m.role == 0 && above != nil && above.Start <= m.Start; above = all[above.parent] {
		if above.role == roleActor || above.role == roleUnrelated {
			m.sid, m.role = above.sid, above.role
		} else if above.role != 0 {
			return
		}
	}
}

// add makes a process a member. An existing member is updated if it has since executed QEMU.
func (r *run) add(m *member) error {
	if m.role == roleContainer {
		if err := r.volumes.note(r.proc(), m.PID, m.sid); err != nil {
			return err
		}
	}
	if known := r.members[m.Process]; known != nil {
		if m.role == roleQEMU {
			known.sid, known.role = m.sid, roleQEMU
		}
		return nil
	}
	r.members[m.Process] = m
	return nil
}
