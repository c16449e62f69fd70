package fencedrill

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"pveha/crm/fencecheck"
	"pveha/crm/fencestate"
	"pveha/internal/ha"
	"pveha/internal/remedy"
)

// The limits of the waits.
const (
	pollInterval = 3 * time.Second
	shutdownTime = 10 * time.Minute // until the node has left the cluster
	powerOffTime = 5 * time.Minute  // from then until its power is off
	bootTime     = 15 * time.Minute // large servers test their memory for minutes
)

// holdTime is how many seconds a [fencestate.Drill] lasts. It is extended when half of that is over.
const holdTime = 600

// maxTimeout is the largest value of the option "timeout".
const maxTimeout = 300

// errTimeout ends a wait.
var errTimeout = errors.New("timeout")

// drill is one run.
type drill struct {
	*Env
	*Plan

	own       []connection // those that are to be proven
	others    []connection // those of the other online nodes that can be asked
	members   []string     // the other nodes that were online at the start
	boot      string       // of the node at the start; "" if the drill resumes
	heldUntil ha.Epoch
	mayBeOff  bool
}

// Run carries out a drill, and returns nil if it has proven the devices. It plans again, because the cluster may have
// changed since the administrator saw the plan.
func (e *Env) Run(ctx context.Context, r Request) error {
	plan, err := e.feasiblePlan(ctx, r)
	if err != nil {
		return err
	}
	d := &drill{Env: e, Plan: plan, mayBeOff: plan.resumes}
	if err := d.prepare(ctx, r); err != nil {
		return fmt.Errorf("%w; nothing was switched", err)
	}
	if d.method == Shutdown {
		err = d.byShutdown(ctx)
	} else {
		err = d.bySwitchingOff(ctx)
	}
	return d.finish(ctx, err)
}

func (e *Env) feasiblePlan(ctx context.Context, r Request) (*Plan, error) {
	plan, err := e.Plan(ctx, r)
	if err != nil {
		return nil, err
	}
	blocked := plan.Err()
	return plan, blocked
}

// Err returns the blockers as an error, or nil.
func (p *Plan) Err() error {
	if len(p.Blockers) == 0 {
		return nil
	}
	return errors.New("no drill now: " + strings.Join(p.Blockers, "; "))
}

func (d *drill) prepare(ctx context.Context, r Request) error {
	if err := d.findConnections(ctx); err != nil {
		return err
	}
	if !d.resumes {
		boot, err := d.Nodes.Boot(ctx, d.Node)
		if err != nil {
			return err
		}
		d.boot = boot.ID
		if _, err := d.feasiblePlan(ctx, r); err != nil { // a device may have taken long to answer
			return err
		}
	}
	return d.hold(ctx)
}

// finish records the result. While the node may be off, the record of the drill stays, so that another can resume it.
func (d *drill) finish(ctx context.Context, result error) error {
	if ctx.Err() != nil && result != nil {
		result = errors.New("the drill was interrupted")
	}
	if d.mayBeOff {
		d.endHoldAfterVerdict(ctx, result)
		return fmt.Errorf("%w. %s may be off: power it on yourself, or repeat this drill once it is offline", result, d.Node)
	}
	var slow []connection
	if result == nil {
		slow = d.tooSlow()
	}
	if len(slow) > 0 {
		result = d.slownessError(slow[0])
	}
	err := d.change(context.WithoutCancel(ctx), func(s *fencestate.State) {
		s.Drill = fencestate.Drill{}
		for _, c := range slow {
			s.Forget(c.level.Device, c.node)
		}
		if result != nil {
			return
		}
		for _, c := range d.own {
			s.Prove(d.Node, c.level, d.now(), c.powerOffSeconds())
		}
	})
	if result != nil || err != nil {
		return errors.Join(result, err)
	}
	for _, c := range d.own {
		d.say("%s needs about %d s for a power-off", c, c.powerOffSeconds())
	}
	return d.recordAsWorking(ctx)
}

func (d *drill) slownessError(c connection) error {
	advice := remedy.New("Make it faster, for example with the setting 'cipher' of an IPMI device, or raise the timeout with %s",
		remedy.SetFenceOption("timeout", strconv.Itoa(int(min(2*d.Config.Timeout, maxTimeout)))))
	return fmt.Errorf("the drill has FAILED: %s leads to the right machine, but needs more than the timeout of %d s to switch it. %s. Then repeat the drill",
		c, d.Config.Timeout, advice)
}

// recordAsWorking lets a drill that has passed count as a check from this node.
func (d *drill) recordAsWorking(ctx context.Context) error {
	var answers []fencecheck.Answered
	for _, c := range d.own {
		for _, q := range fencecheck.Queries(c.node, c.level) {
			answers = append(answers, fencecheck.Answered{Query: q})
		}
	}
	return fencecheck.Record(ctx, d.Files, d.Local, d.now(), answers...)
}

func (d *drill) now() ha.Epoch { return ha.Epoch(d.Clock.Now().Unix()) }

func (d *drill) say(format string, args ...any) { d.Say(fmt.Sprintf(format, args...)) }

// changeTries lets a write outlast the change of the membership that the drill itself causes.
const changeTries = 5

func (d *drill) change(ctx context.Context, change func(*fencestate.State)) (err error) {
	for range changeTries {
		if err = fencecheck.ChangeState(ctx, d.Files, change); err == nil {
			return nil
		}
		if d.Clock.Sleep(ctx, pollInterval) != nil {
			break
		}
	}
	return fmt.Errorf("cannot record the state of the drill: %w", err)
}

// hold keeps the master from using the node's devices.
func (d *drill) hold(ctx context.Context) error {
	if d.heldUntil.Sub(d.now()) > holdTime/2 {
		return nil
	}
	until := d.now() + holdTime
	if err := d.change(ctx, func(s *fencestate.State) { s.Drill = fencestate.Drill{Node: d.Node, Until: until} }); err != nil {
		return err
	}
	d.heldUntil = until
	return nil
}

// endHoldAfterVerdict leaves it to the suspension to keep the master from a wrong device. Otherwise the node would have no
// devices for minutes after they have been corrected and cleared.
func (d *drill) endHoldAfterVerdict(ctx context.Context, result error) {
	var verdict *WiringError
	if errors.As(result, &verdict) {
		_ = d.change(ctx, func(s *fencestate.State) { s.Drill.Until = d.now() }) // otherwise it ends by itself
	}
}

// await waits until a condition holds for the members. It returns errTimeout after the limit.
func (d *drill) await(ctx context.Context, limit time.Duration, done func(online map[string]bool) bool) error {
	end := d.Clock.Now().Add(limit)
	for {
		if online, err := d.Members(ctx); err == nil && done(online) {
			return ctx.Err()
		}
		if d.Clock.Now().After(end) {
			return errTimeout
		}
		_ = d.hold(ctx) // without quorum there is no master either, and the node must still be powered on
		if err := d.Clock.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// hasRebooted reports whether the node runs, in another boot than at the start.
func (d *drill) hasRebooted(ctx context.Context) bool {
	boot, err := d.Nodes.Boot(ctx, d.Node)
	return err == nil && boot.ID != d.boot
}

// awaitReturn waits until the node has booted and rejoined.
func (d *drill) awaitReturn(ctx context.Context) error {
	d.say("waiting for %s to boot, for up to %.0f minutes", d.Node, bootTime.Minutes())
	err := d.await(ctx, bootTime, func(online map[string]bool) bool { return online[d.Node] && d.hasRebooted(ctx) })
	if errors.Is(err, errTimeout) {
		return fmt.Errorf("%s has not rejoined the cluster within %.0f minutes: look at its console", d.Node, bootTime.Minutes())
	}
	if err != nil {
		return err
	}
	d.mayBeOff = false
	d.say("%s has rejoined the cluster", d.Node)
	return nil
}

// suspend keeps every master from using the devices of some connections, and returns the reason as an error.
func (d *drill) suspend(ctx context.Context, reason string, wrong []connection, reached ...string) error {
	// A wrong "on" alone may be a shutdown that hangs. An outlet is corrected by moving a cable, which no file shows.
	isCertain := d.method == Shutdown && len(reporting(off, wrong)) > 0
	err := d.change(ctx, func(s *fencestate.State) {
		for _, c := range wrong {
			suspension := fencestate.Suspension{Device: c.level.Device, Node: c.node, Time: d.now(), Reason: "in a drill, " + reason, Reached: reached}
			if isCertain {
				suspension.Disproven = fencestate.Fingerprint(c.node, c.level.Commands...)
			}
			s.Suspend(suspension)
		}
	})
	return errors.Join(&WiringError{Reason: reason, Devices: deviceNames(wrong)}, err)
}

// WiringError is the result of a drill that has suspended devices.
type WiringError struct {
	Reason  string
	Devices []string
}

func (e *WiringError) Error() string { return "the drill has FAILED: " + e.Reason }
