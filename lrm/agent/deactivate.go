package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/ownfile"
	"pveha/internal/store"
	"pveha/lrm/internal/storagecfg"
)

const (
	// markerInterval is the time between two checks for markers.
	markerInterval = 10 * time.Second
	// The pause after a failed deactivation doubles between these limits.
	minDeactivationPause = 10 * time.Second
	maxDeactivationPause = 10 * time.Minute
	// deactivationSilence ends a deactivation that hangs before a start gives up waiting for its flock.
	deactivationSilence = workWait - grace - 5*time.Second

	deactivationRemedy = "release them on this node, for example with 'lvchange -an', 'dmsetup remove' or 'rbd unmap'"
)

// guestTypes has the name of each type of service in the list of guests.
var guestTypes = map[string]store.GuestType{"vm": store.GuestQemu, "ct": store.GuestLXC}

// markerDir has an empty file for each guest whose volumes are to be deactivated. It is below /run, so the markers
// outlive the daemon, and disappear at a reboot together with the mappings.
func (a *Agent) markerDir() string { return filepath.Join(a.cfg.LockDir, "deactivate") }

func (a *Agent) marker(sid ha.SID) string { return filepath.Join(a.markerDir(), string(sid)) }

// requestDeactivation leaves a marker for the [Deactivator]. A failure is only logged.
func (a *Agent) requestDeactivation(sid ha.SID) {
	if a.cfg.LockDir == "" {
		return
	}
	err := os.MkdirAll(a.markerDir(), 0o700)
	if err == nil {
		ownfile.Clear(a.marker(sid))
		err = os.WriteFile(a.marker(sid), nil, 0o600)
	}
	if err != nil {
		a.log(ha.LevelWarning, sid, "the volumes of service %s may stay active (%v) - %s", sid, err, deactivationRemedy)
	}
}

// DeactivatorConfig configures a [Deactivator].
type DeactivatorConfig struct {
	Agent  Config
	Guests func(ctx context.Context) (store.Guests, error)
	// HasFault reports whether a storage is known to have failed on this node.
	HasFault func(storage string) bool
}

// Deactivator deactivates the volumes that a hand-over or an isolation has left active, once their storages work. A
// leftover mapping would block a later volume of the same name on this node (pve-storage, commit f296ffc).
type Deactivator struct {
	cfg     DeactivatorConfig
	agent   *Agent
	added   chan struct{}
	pending map[ha.SID]*deactivation
}

// deactivation is the state of the work on one marker.
type deactivation struct {
	requested time.Time     // the modification time of the marker
	pause     time.Duration // zero until an attempt has failed
	due       time.Time
}

// NewDeactivator returns a deactivator that does nothing until it runs.
func NewDeactivator(cfg DeactivatorConfig) *Deactivator {
	return &Deactivator{cfg: cfg, agent: New(cfg.Agent), added: make(chan struct{}, 1), pending: map[ha.SID]*deactivation{}}
}

// AddContainers requests the deactivation for the containers among the guests, in place of the post-stop hook of a
// monitor that was killed. It does not wait.
func (d *Deactivator) AddContainers(guests []ha.SID) {
	for _, sid := range guests {
		if sid.Type() == "ct" {
			d.agent.requestDeactivation(sid)
		}
	}
	select {
	case d.added <- struct{}{}:
	default:
	}
}

// Run works on one guest at a time, until the context is done.
func (d *Deactivator) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.added:
		case <-time.After(markerInterval):
		}
		d.step(ctx, time.Now)
	}
}

func (d *Deactivator) step(ctx context.Context, now func() time.Time) {
	markers, _ := os.ReadDir(d.agent.markerDir()) // it does not exist before the first request
	for _, marker := range markers {
		sid := ha.SID(marker.Name())
		requested := d.requestTime(sid)
		state := d.pending[sid]
		if state == nil || !state.requested.Equal(requested) {
			state = &deactivation{requested: requested}
			d.pending[sid] = state
		}
		if now().Before(state.due) {
			continue
		}
		done, err := d.attempt(ctx, sid)
		requestedAgain := !d.requestTime(sid).Equal(requested)
		if done && !requestedAgain {
			err = os.Remove(d.agent.marker(sid))
		}
		if err != nil {
			d.postpone(sid, now(), err)
		} else if done {
			delete(d.pending, sid)
		}
	}
}

// requestTime returns the zero value if there is no marker.
func (d *Deactivator) requestTime(sid ha.SID) time.Time {
	info, err := os.Lstat(d.agent.marker(sid))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// postpone schedules the next attempt, and logs the first failure.
func (d *Deactivator) postpone(sid ha.SID, now time.Time, failure error) {
	state := d.pending[sid]
	if state.pause == 0 {
		d.agent.log(ha.LevelWarning, sid, "unable to deactivate the volumes of service %s, trying again later - %v. "+
			"If they stay active although the storage works, %s", sid, failure, deactivationRemedy)
	}
	state.pause = min(max(2*state.pause, minDeactivationPause), maxDeactivationPause)
	state.due = now.Add(state.pause)
}

// attempt deactivates the volumes of a guest if that is possible now, and reports whether its marker can be removed.
func (d *Deactivator) attempt(ctx context.Context, sid ha.SID) (done bool, err error) {
	if d.agent.cfg.Paths.life(sid) != "" {
		return true, nil // its next stop deactivates them
	}
	guests, err := d.cfg.Guests(ctx)
	if err != nil {
		return false, err
	}
	config, exists := guests.Named(sid.Name())
	if !exists || config.Type != guestTypes[sid.Type()] {
		d.agent.log(ha.LevelWarning, sid, "service %s was removed, and its volumes may still be active - %s", sid, deactivationRemedy)
		return true, nil
	}
	if d.waitsForStorage(ctx, sid, config.Node) || d.waitsForTask(ctx, sid, config.Node) {
		return false, nil
	}
	if err := d.runAction(sid); err != nil {
		return false, err
	}
	d.agent.log(ha.LevelInfo, sid, "service %s has no leftover volumes on this node any more", sid)
	return true, nil
}

// waitsForStorage reports whether a storage of a guest has a fault. It is also true if the configuration has just moved.
func (d *Deactivator) waitsForStorage(ctx context.Context, sid ha.SID, owner string) bool {
	volumes, err := storagecfg.Volumes(ctx, d.agent.cfg.Files, sid, owner)
	return err != nil || slices.ContainsFunc(volumes, func(v storagecfg.Volume) bool { return v.Attached && d.cfg.HasFault(v.Storage) })
}

// waitsForTask reports whether a task or a reboot may need the volumes of a guest on this node. For one that begins
// later, the action program takes the flock of the configuration and checks again.
func (d *Deactivator) waitsForTask(ctx context.Context, sid ha.SID, owner string) bool {
	a := d.agent
	lock, err1 := guest.Lock(ctx, a.cfg.Files, sid, owner)
	task, err2 := NewSnapshot(a.cfg.Paths).Task(sid)
	cleanup, err3 := a.findCleanup(sid)
	if errors.Join(err1, err2, err3) != nil {
		return true
	}
	lockedHere := lock != "" && owner == a.cfg.Node
	mayArrive := lock == "migrate"
	return lockedHere || mayArrive || task != "" || cleanup.working
}

// runAction runs the action program. Its messages go into the error, so that repeated attempts do not fill the log.
func (d *Deactivator) runAction(sid ha.SID) error {
	var messages []string
	cfg := d.cfg.Agent
	cfg.Log = func(e ha.Entry) { messages = append(messages, strings.TrimSpace(e.Text)) }
	cfg.LockDir = "" // every command for the guest would wait for the action lock
	cfg.Silence = deactivationSilence
	err := New(cfg).act(sid, "deactivate")
	if err != nil && len(messages) > 0 {
		return fmt.Errorf("%w (%s)", err, strings.Join(messages, "; "))
	}
	return err
}
