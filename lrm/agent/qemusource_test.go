//go:build vm

package agent

import (
	"fmt"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/safety"
	"pveha/internal/safety/safetytest"
	"pveha/lrm/action"
	"pveha/testbed/kit/await"
)

// In these tests the task of a live migration dies at the switch-over, and both nodes live on. The agent of the bed is
// on the source. The test plays the task (qemu-server, QemuMigrate.pm).

const (
	diskConfig = plainConfig + "scsi0: store:100/vm-100-disk-0.raw,size=1M\n"
	addBitmap  = `{"node":"drive-scsi0","name":"repl_scsi0"}`
)

// diskMove is what has become of the VM's disk when the task dies.
type diskMove int

const (
	sharedDisk  diskMove = iota
	mirrorReady          // a local disk is still mirrored to the target
	mirrorEnded          // the task has cancelled that mirror, as it does before it moves the configuration
)

// switchOver is a source in "postmigrate" with the locked configuration, and a target in "paused".
type switchOver struct {
	*bed
	source, target *qemu
	targetAgent    *Agent
}

func newSwitchOver(t *testing.T, attach func(string) []string, disk diskMove) *switchOver {
	s := &switchOver{bed: newBed(t)}
	other := s.agent.cfg
	other.Node, other.Paths.Run, other.LockDir = "node2", s.otherRun, t.TempDir()
	s.targetAgent = New(other)

	var err error
	s.drive = attach(s.disk.Name())
	s.source, err = s.start(s.paths.Run)
	require.NoError(t, err)
	s.progress()
	s.files.Set(vmConfig, "lock: migrate\n"+diskConfig)
	if disk != sharedDisk {
		s.drive = attach(put(t, string(make([]byte, 1<<20)), t.TempDir(), "copy.raw"))
		// With an I/O thread, the NBD server of Debian's QEMU 7.2 aborts when the mirror ends (nbd_blockdev_client_closed).
		for i, option := range s.drive {
			s.drive[i], _, _ = strings.Cut(option, ",iothread=")
		}
	}
	s.target, err = s.start(s.otherRun, "-incoming", "unix:/run/qemu-server/100.migrate", "-S")
	require.NoError(t, err)
	s.drive = attach(s.disk.Name())

	if disk != sharedDisk {
		s.startMirror()
	}
	s.migrate(s.source, s.target, math.MaxInt64)
	await.True(t, "the end of the transfer", func() bool {
		return s.state(s.source) == ha.RunStateHanded && s.state(s.target) == ha.RunStatePaused
	})
	if disk == mirrorEnded {
		s.send(s.source, "block-job-cancel", `{"device":"mirror-scsi0"}`)
		s.awaitMirror("concluded")
		s.send(s.source, "job-dismiss", `{"id":"mirror-scsi0"}`)
	}
	return s
}

// startMirror copies the disk to the target. The disk gets the bitmap of a replicated one, but is copied in full: only
// Proxmox's QEMU can mirror by a bitmap.
func (s *switchOver) startMirror() {
	s.send(s.source, "block-dirty-bitmap-add", addBitmap)
	s.send(s.target, "nbd-server-start", `{"addr":{"type":"unix","data":{"path":"/run/nbd"}}}`)
	s.send(s.target, "nbd-server-add", `{"device":"drive-scsi0","writable":true}`)
	s.send(s.source, "drive-mirror", fmt.Sprintf(`{"job-id":"mirror-scsi0","device":"drive-scsi0","sync":"full","mode":"existing",`+
		`"format":"nbd","target":"nbd:unix:%s/nbd:exportname=drive-scsi0","copy-mode":"write-blocking","auto-dismiss":false}`, s.otherRun))
	s.awaitMirror("ready")
}

func (s *switchOver) awaitMirror(status string) {
	await.True(s.t, "the mirror is "+status, func() bool {
		jobs, err := s.source.result("query-block-jobs", "{}")
		require.NoError(s.t, err)
		require.NotContains(s.t, jobs, `"error"`)
		return strings.Contains(jobs, `"status": "`+status+`"`)
	})
}

// endTarget is what the LRM on the target does.
func (s *switchOver) endTarget() {
	require.NoError(s.t, s.targetAgent.Kill(theVM))
	await.True(s.t, "the end of the target", s.target.over)
}

// work lets a worker on the source execute the command to migrate once more, as the LRM does when the task has died.
func (s *switchOver) work(evidence *safety.Evidence) ha.ExitCode {
	o := action.Command{SID: theVM, UID: "uid", State: ha.Migrate, Target: "node2", Migration: ha.Migration{From: s.NodeName()}, Evidence: evidence}
	o.Permit = safetytest.Start(o.SID)
	out := action.Execute(s.bed, s.agent, o, ha.ServiceConfig{Node: s.NodeName()}, true)
	require.NoError(s.t, out.Err)
	return out.Code
}

// answerOf returns the current answer of a node, with the state that its QEMU is in. The test stands in for the sync barrier.
func (s *switchOver) answerOf(node string, role ha.Role, q *qemu) safety.Evidence {
	l := safety.Listing{Presence: ha.Presence{Role: role, State: s.state(q)}, Node: node, Online: true, Current: true, Void: q == s.target}
	return safety.Evidence{Listings: []safety.Listing{l}, OwnerAnswered: true, Complete: true}
}

// judgeTarget returns the verdict of the target's LRM on its QEMU.
func (s *switchOver) judgeTarget() safety.Verdict {
	c := safety.GuestCopy{Here: "node2", Owner: s.NodeName(), State: s.state(s.target), Leftover: true}
	verdict, _ := safety.JudgeCopy(c, s.answerOf(s.NodeName(), ha.RoleOwn, s.source))
	return verdict
}

// wipeDisk erases the program of the guest and its counters, so that only its memory has them. It returns the counters.
func (s *switchOver) wipeDisk() counters {
	before := s.counters()
	require.NoError(s.t, os.WriteFile(s.disk.Name(), make([]byte, 1<<20), 0o644))
	return before
}

var attachments = map[string]func(string) []string{"drive": asDrive, "blockdev": asBlockdev}

func TestQemuSourceKeepsMemory(t *testing.T) {
	for option, attach := range attachments {
		for name, disk := range map[string]diskMove{"shared": sharedDisk, "local": mirrorEnded} {
			t.Run(name+" "+option, func(t *testing.T) {
				s := newSwitchOver(t, attach, disk)
				before := s.wipeDisk()
				require.Equal(t, ha.ExitTryAgain, s.work(nil))
				require.Equal(t, safety.VerdictWait, s.judgeTarget())
				require.Zero(t, s.counters(), "neither QEMU has run since the transfer")

				answer := s.answerOf("node2", ha.RoleIncoming, s.target)
				require.Equal(t, ha.ExitError, s.work(&answer), "the migration has failed")
				require.Equal(t, safety.VerdictKill, s.judgeTarget())
				s.endTarget()

				await.True(t, "the guest counts on", func() bool { return s.counters().Steps > before.Steps })
				require.Equal(t, uint32(1), s.progress().Boots)
				require.Equal(t, []*qemu{s.source}, s.living())
				require.Equal(t, map[string]string{vmConfig: diskConfig}, s.files.Text)
				s.send(s.source, "block-dirty-bitmap-add", addBitmap) // as the next migration does
			})
		}
	}
}

func TestQemuSourceIsRefused(t *testing.T) {
	for option, attach := range attachments {
		for name, c := range map[string]struct {
			disk           diskMove
			volume, reason string
		}{
			"mirror":  {mirrorReady, "vm-100-disk-0", "the block job 'mirror-scsi0' was not finished"},
			"renamed": {mirrorEnded, "vm-100-disk-1", "its configuration has the volume 'vm-100-disk-1' as scsi0, which QEMU is not known to use"},
		} {
			t.Run(name+" "+option, func(t *testing.T) {
				s := newSwitchOver(t, attach, c.disk)
				s.files.Set(vmConfig, "lock: migrate\n"+strings.ReplaceAll(diskConfig, "vm-100-disk-0", c.volume))
				s.endTarget()
				require.Equal(t, UnsafeResumeError{c.reason}, s.agent.Resume(theVM))
				require.Equal(t, ha.RunStateHanded, s.state(s.source))
			})
		}
	}
}

// This is why the caller of Resume has to know what has become of the target.
func TestQemuSourceCannotKnowThatTargetRuns(t *testing.T) {
	s := newSwitchOver(t, asDrive, sharedDisk)
	s.send(s.target, "cont", "{}")
	s.progress()
	s.send(s.source, "cont", "{}")
	require.Equal(t, ha.RunStateRunning, s.state(s.source))
	require.Equal(t, ha.RunStateRunning, s.state(s.target))
}
