package bed

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// A migration is one task on the source, and nothing else cleans up after it. The steps and
// their times were seen with qemu-server 9.2.6 on three nodes. What happens after a failure
// is from its QemuMigrate.pm.

// Step is how far a migration has come.
type Step string

// The steps of a live migration. That of a stopped guest has only StepLocked and StepMoved.
const (
	StepLocked      Step = "locked"      // the configuration has the lock
	StepTransfer    Step = "transfer"    // an empty QEMU waits on the target
	StepTransferred Step = "transferred" // both QEMUs have the guest, and neither runs it
	StepMoved       Step = "moved"       // the configuration is on the target, with its lock
	StepResumed     Step = "resumed"     // the target was told to run the guest
	StepEnded       Step = "ended"       // the QEMU of the source is gone, and the lock is not
)

const (
	transferTime = time.Second // of a very small VM
	moveDelay    = time.Second
	resumeDelay  = 150 * time.Millisecond
)

// migration is the task of one.
type migration struct {
	actionCall
	ledger         *Ledger
	source, target string
}

// migrate has two flocks from beginning to end: GuestHelpers.pm, guest_migration_lock, and
// AbstractMigrate.pm, migrate.
func (o actionCall) migrate() error {
	releaseGuest, err := lockWithin("/run/lock/pve-manager/pve-migrate-"+o.guest.id, configWait)
	if err != nil {
		return err
	}
	defer releaseGuest()
	release, err := o.guest.lockConfig(configWait)
	if err != nil {
		return err
	}
	defer release()
	m := migration{o, &Ledger{dir: sharedInside}, o.params["node"], o.params["target"]}
	live := o.guest.kind == "vm" && vmProcess(o.guest.id) != 0
	if live && o.params["online"] != "1" {
		return errors.New("can't migrate running VM without --online")
	}
	if err := errors.Join(o.guest.checkLock(), remote(m.target, "/bin/true")); err != nil {
		return fmt.Errorf("migration aborted: %w", err)
	}
	// In restart mode a container is shut down first: LXC/Migrate.pm, prepare.
	restart := o.params["restart"] == "1" && containerRuns(o.guest.id)
	if restart {
		if err := stopCT(o.guest); err != nil {
			return fmt.Errorf("migration aborted: %w", err)
		}
	}
	if err := o.guest.setLock(m.source, "migrate"); err != nil {
		return err
	}
	defer m.reach("")
	m.reach(StepLocked)
	if live {
		if err := m.transfer(); err != nil {
			return fmt.Errorf("migration aborted: %w", errors.Join(err, m.abort()))
		}
	}
	if err := m.broken(); restart && err != nil { // it starts again on the source: final_cleanup
		return fmt.Errorf("migration aborted: %w", errors.Join(err, o.guest.setLock(m.source, ""), startCT(o.guest)))
	}
	// If this fails, the task ends and leaves everything as it is.
	if err := os.Rename(o.guest.config(m.source), o.guest.config(m.target)); err != nil {
		return err
	}
	m.reach(StepMoved)
	if live {
		err = m.switchOver()
	}
	tool := map[string]string{"vm": standInQM, "ct": standInPCT}[o.guest.kind]
	if err = errors.Join(err, remote(m.target, "/usr/sbin/"+tool, "unlock", o.guest.id)); err != nil {
		return fmt.Errorf("migration problems: %w", err)
	}
	if restart {
		return o.guest.startOn(m.target)
	}
	return nil
}

// broken returns the reason to give up before the configuration has moved, if there is one.
func (m migration) broken() error {
	switch {
	case m.interrupted != nil && m.interrupted():
		return errors.New("interrupted by signal")
	case m.behaviour() == BreakTransfer:
		return errors.New("online migrate failure - aborting")
	}
	return nil
}

// reach tells the ledger of a step, and stays there while it is told to.
func (m migration) reach(step Step) {
	if err := put(m.ledger.stepFile(m.guest.String()), string(step)); err != nil {
		complain("%s: %v", m.guest, err)
	}
	for m.behaviour() == HaltAt(step) && m.broken() == nil {
		time.Sleep(100 * time.Millisecond)
	}
}

// qm runs that command for the guest on the target.
func (m migration) qm(verb string, more ...string) error {
	return remote(m.target, append([]string{"/usr/sbin/" + standInQM, verb, m.guest.id}, more...)...)
}

// transfer is phase2. If the source dies in it, the QEMU on the target learns nothing of that.
func (m migration) transfer() error {
	if err := m.qm(qmIncoming); err != nil {
		return err
	}
	m.reach(StepTransfer)
	time.Sleep(transferTime)
	if err := m.broken(); err != nil {
		return err
	}
	if err := m.qm(qmTunnel, "query-status"); err != nil { // a stream that breaks does not stop the guest
		return err
	}
	sent, err := askMonitor(m.guest.id, monitorCommand{Execute: commandSend})
	if err != nil {
		return err
	}
	if err := m.qm(qmTunnel, commandReceive, strconv.FormatInt(sent.Memory, 10)); err != nil {
		return err
	}
	m.reach(StepTransferred)
	time.Sleep(moveDelay)
	return nil
}

// abort is phase2_cleanup. Each part is tried, whatever became of the one before.
func (m migration) abort() error {
	now, err := askMonitor(m.guest.id, monitorCommand{Execute: "query-status"})
	if now.Status == stateSent {
		_, err = askMonitor(m.guest.id, monitorCommand{Execute: "cont"})
	}
	return errors.Join(err, m.guest.setLock(m.source, ""), m.qm(qmTurnAway))
}

// switchOver is phase3_cleanup. The QEMU here ends also if the target is dead.
func (m migration) switchOver() error {
	time.Sleep(resumeDelay)
	silent := m.qm(qmTunnel, "cont")
	m.reach(StepResumed)
	if seconds, err := strconv.Atoi(strings.TrimPrefix(m.behaviour(), "tail ")); err == nil {
		time.Sleep(time.Duration(seconds) * time.Second)
	}
	err := errors.Join(silent, quitVM(m.guest), tidyVM(m.guest, false))
	m.reach(StepEnded)
	return err
}

// The commands of qm that a source runs on its target.
const (
	qmIncoming = "incoming"  // qm start --migratedfrom
	qmTurnAway = "turn-away" // qm stop --migratedfrom
	qmTunnel   = "tunnel"    // a command for the monitor, by a process that has loaded its modules before
)

// awaitVM starts the QEMU for a guest that is to come. Without quorum the target refuses the
// tunnel: CLI/qm.pm, mtunnel.
func awaitVM(g guestName) error {
	release, err := g.lockConfig(configWait)
	if err != nil {
		return err
	}
	defer release()
	switch {
	case !quorate():
		return errors.New("no quorum")
	case vmProcess(g.id) != 0:
		return fmt.Errorf("VM %s already running", g.id)
	}
	return startVM(g.id, "-incoming")
}

// tunnel passes a command, and the memory if there is one, to the monitor.
func tunnel(g guestName, args []string) (err error) {
	c := monitorCommand{Execute: args[0]}
	if len(args) > 1 {
		if c.Arguments.Memory, err = strconv.ParseInt(args[1], 10, 64); err != nil {
			return err
		}
	}
	_, err = askMonitor(g.id, c)
	return err
}

// unlockGuest is `qm unlock` or `pct unlock`.
func unlockGuest(g guestName) error {
	release, err := g.lockConfig(configWait)
	if err != nil {
		return err
	}
	defer release()
	host, _ := os.Hostname() // without a name there is no configuration
	return g.setLock(host, "")
}
