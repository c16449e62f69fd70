package address

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"pveha/etcd/internal/owner"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/internal/supervise"
	"pveha/node/linkwatch"
)

// Times of the watcher, in seconds.
const (
	// firstPause is the time from the arrival of an address to its second announcement, and the pause after a failure.
	firstPause = 1
	// lastPause is the limit up to which the pause doubles. The owner keeps announcing the address,
	// because a neighbour may have been offline, or misled by a node that wrongly had the address.
	lastPause = 16
)

// Watcher reports which addresses are on this node, whoever owns them.
type Watcher struct {
	Config
	second  time.Duration
	wake    func()
	work    chan struct{}
	monitor *linkwatch.Monitor

	linkChanged atomic.Bool

	mu        sync.Mutex
	listening bool
	runs      map[ha.SID]bool // has an entry for every service; nil if the state is unknown
	ended     []ha.SID
	kills     map[ha.SID]bool

	// These belong to the goroutine of Run.
	refusals   ha.Refusals
	complaint  string
	interfaces Interfaces // the content of InterfacesFile
}

// NewWatcher returns a watcher, which knows nothing until it runs. It calls wake when an address
// appears or disappears. second is the unit of all delays, which tests shorten.
func NewWatcher(cfg Config, second time.Duration, wake func()) *Watcher {
	w := &Watcher{Config: cfg, second: second, wake: wake, work: make(chan struct{}, 1), kills: map[ha.SID]bool{}}
	w.interfaces = ReadInterfaces(cfg.InterfacesFile)
	w.monitor = linkwatch.NewMonitor(linkwatch.MonitorConfig{Log: cfg.Log, Observed: w.noteLinkChange})
	return w
}

// LinkMonitor returns the monitor for the links of all addresses. The caller runs it.
func (w *Watcher) LinkMonitor() *linkwatch.Monitor { return w.monitor }

// noteLinkChange starts the announcements over, because the neighbours may have given up on the addresses.
func (w *Watcher) noteLinkChange() { w.note(func() { w.linkChanged.Store(true) }) }

// Alive reports whether an address is here, and whether that is known.
func (w *Watcher) Alive(sid ha.SID) (alive, known bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	alive, known = w.runs[sid]
	return alive, known
}

// Processes returns the addresses that are here. It fails while that is not known.
func (w *Watcher) Processes() ([]ha.SID, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.runs == nil {
		return nil, fmt.Errorf("the addresses of node '%s' are not known", w.Name)
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.runs)), func(sid ha.SID) bool { return !w.runs[sid] }), nil
}

// TakeEnded returns the addresses that have gone since its last call.
func (w *Watcher) TakeEnded() (ended []ha.SID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	ended, w.ended = w.ended, nil
	return ended
}

// Kill begins to remove an address that belongs to another node.
func (w *Watcher) Kill(sid ha.SID) { w.note(func() { w.kills[sid] = true }) }

// note applies a change and wakes Run.
func (w *Watcher) note(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
	select {
	case w.work <- struct{}{}:
	default:
	}
}

func (w *Watcher) listen(ctx context.Context) {
	for ctx.Err() == nil {
		_ = w.Network.Watch(ctx.Done(), func() { w.note(func() { w.listening = true }) }) // while the watch is down, workers check the addresses
		w.note(func() { w.listening = false })
		select {
		case <-time.After(firstPause * w.second):
		case <-ctx.Done():
		}
	}
}

// Run watches until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	var listener supervise.Group
	defer listener.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // so that the wait does not hold up a panic
	listener.Go(supervise.Guests, func() { w.listen(ctx) })
	changes := w.Files.Watch(ctx, store.WatchConfig{})
	defer changes.Close()
	var owners map[string]string // may be stale
	pause := firstPause * w.second
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		due := false
		select {
		case events := <-changes.Events():
			if !owner.Changed(events) {
				continue
			}
		case <-w.work:
		case <-timer.C:
			due = true
		case <-ctx.Done():
			return
		}
		if now, err := w.Services(ctx, ha.AddressType); err == nil { // the LRM logs store failures
			owners = now
		}
		linkChanged := w.linkChanged.Swap(false)
		news, err := w.checkAddresses(ctx, owners, due || linkChanged)
		w.complain(ctx, err)
		switch {
		case news || linkChanged || err != nil || owners == nil:
			pause = firstPause * w.second
			timer.Reset(pause)
		case due && len(owners) > 0:
			pause = min(2*pause, lastPause*w.second)
			timer.Reset(pause)
		}
	}
}

func (w *Watcher) complain(ctx context.Context, err error) {
	last := w.complaint
	w.complaint = ""
	if err == nil || ctx.Err() != nil {
		return
	}
	w.complaint = err.Error()
	if w.complaint != last {
		w.Log(ha.Entry{Level: ha.LevelWarning, Text: "cannot look after the addresses of this node - " + w.complaint})
	}
}

// checkAddresses checks all addresses, and reports whether the state that the LRM sees has changed.
func (w *Watcher) checkAddresses(ctx context.Context, owners map[string]string, announce bool) (news bool, failure error) {
	if owners == nil {
		return false, nil
	}
	w.mu.Lock()
	kills, listening := w.kills, w.listening
	w.kills = map[ha.SID]bool{}
	w.mu.Unlock()
	links, err := w.Network.Links()
	if err != nil {
		return w.set(nil), err
	}
	names, runs, refusals := slices.Sorted(maps.Keys(owners)), map[ha.SID]bool{}, ha.Refusals{}
	var services []Address
	var chores []func() error
	for _, name := range names {
		a, err := Parse(name)
		if err != nil {
			continue // an invalid address is never added
		}
		services = append(services, a)
		if _, refusal := links.Place(a); refusal != "" {
			refusals[name] = refusal
		}
		here := links.holding(a.Addr())
		runs[a.sid()] = here != nil
		switch {
		case here == nil:
		case kills[a.sid()]:
			chores = append(chores, func() error { return w.Expel(ctx, a.sid(), func() error { return w.remove(a) }) })
		case announce && owners[name] == w.Name:
			chores = append(chores, func() error { return w.Network.Announce(here[0].Link, a.Addr()) })
		}
	}
	if !listening && len(runs) > 0 {
		runs = nil
	}
	failure = w.trackInterfaces(links, services)
	news = w.set(runs)
	if len(services) > 0 {
		chores = append(chores, func() error { return w.publishHardware(ctx, links) })
	}
	for _, chore := range chores {
		if err := chore(); err != nil {
			failure = err
		}
	}
	w.LogRefusals(w.Log, ha.AddressType, names, w.refusals, refusals)
	w.refusals = refusals
	if err := w.Publish(ctx, ha.AddressType, refusals); err != nil {
		return news, err
	}
	return news, failure
}

// trackInterfaces passes the interfaces of the addresses to the link monitor, and records them.
func (w *Watcher) trackInterfaces(links Links, services []Address) error {
	needs := map[string]linkwatch.Need{}
	for _, a := range services {
		needs[string(a.sid())] = w.interfaces.need(links, a)
	}
	w.monitor.SetNeeds(needs)
	current := w.interfaces.updated(links, services)
	if maps.Equal(current, w.interfaces) {
		return nil
	}
	if err := current.write(w.InterfacesFile); err != nil {
		return err
	}
	w.interfaces = current
	return nil
}

func (w *Watcher) set(runs map[ha.SID]bool) (news bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for sid, alive := range runs {
		if w.runs[sid] && !alive {
			w.ended = append(w.ended, sid)
		}
	}
	news, w.runs = !maps.Equal(w.runs, runs), runs
	if news {
		w.wake()
	}
	return news
}
