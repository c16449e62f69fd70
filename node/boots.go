package node

import (
	"fmt"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/internal/supervise"
	"pveha/node/resetlog"
)

const (
	// quorumWait is for how many seconds the notification of a boot waits for quorum. The notification system needs
	// none, but without it the network may not be up yet, and the other nodes miss the entry in the cluster log.
	quorumWait = 30
	// A notification that fails is tried notifyTries times, with pauses that double.
	notifyTries      = 6
	firstNotifyPause = time.Minute
)

// Sender sends a notification, and waits for the result.
type Sender func(subject, text string) error

// ReportResetTo is like [Node.ReportReset], and also notifies the administrator of an unplanned boot.
func (n *Node) ReportResetTo(send Sender) {
	n.resets.Start(func(b resetlog.Boot) bool { return n.notifyOfBoot(b, send) })
}

// BootID returns the value of [ha.LRMStatus.Boot].
func (n *Node) BootID() string { return n.cfg.Boot }

// UnplannedBoot returns the value of [ha.LRMStatus.UnplannedBoot].
func (n *Node) UnplannedBoot() ha.UnplannedBoot { return n.resets.UnplannedBoot() }

func (n *Node) notifyOfBoot(b resetlog.Boot, send Sender) (sent bool) {
	subject := fmt.Sprintf("node '%s' has booted after it went down without a shutdown", n.cfg.Node)
	n.awaitQuorumBriefly()
	fenceState, _ := n.Files.Read(n.ctx, store.FenceStateFile) // without it, the cause is what the node has recorded
	text := fmt.Sprintf("Node '%s' went down without a shutdown, and was back at %s: %s. 'ha-manager history %[1]s' also shows "+
		"what the other nodes saw.", n.cfg.Node, b.Time.Format(time.DateTime), resetlog.CauseOf(n.cfg.Node, b.Summary(), fenceState))
	for try := 0; try < notifyTries && n.ctx.Err() == nil; try++ {
		supervise.Step(supervise.Notifications, func() {
			if try == 0 {
				_ = n.Files.LogError(n.ctx, "pve-ha-lrm", subject) // the journal has the boot too
			}
			err := send(subject, text)
			if err != nil {
				n.Logf(ha.LevelWarning, "%v (%s)", err, subject)
			}
			sent = err == nil
		})
		if sent {
			return true
		}
		_ = n.clock.Sleep(n.ctx, firstNotifyPause<<try) // the loop checks the context
	}
	return false
}

func (n *Node) awaitQuorumBriefly() {
	for range quorumWait {
		quorate, _ := n.Files.Quorate(n.ctx) // an error counts as no quorum
		if quorate || n.clock.Sleep(n.ctx, time.Second) != nil {
			return
		}
	}
}
