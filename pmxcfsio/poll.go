package pmxcfsio

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"syscall"
)

// countedFiles are the files of the HA stack whose changes pmxcfs counts.
var countedFiles = []string{
	DatacenterFile, CommandsFile, FenceFile, GroupsFile, ManagerStatusFile, ResourcesFile, RulesFile,
}

// poller finds changes of the cluster file system since the last poll.
type poller struct {
	fs      *FS
	nodes   func() []string
	files   []string
	awaits  func() string
	journal bool // the journal is watched and reliable

	lost     bool
	garbled  int    // polls in a row whose text could not be parsed
	text     []byte // of the change counters
	versions Versions
	quorate  bool
	node     string            // the local one; "" while unknown
	statuses map[string]status // by file
	next     int               // index of the node whose status is read next
	skipped  int               // polls since any status was read in turn
}

// status is the content of a file whose changes are not counted.
type status struct {
	present bool
	content []byte
}

func newPoller(f *FS, cfg WatchConfig) *poller {
	l := &poller{fs: f, nodes: cfg.Nodes, files: cfg.Files, awaits: cfg.Awaits, statuses: map[string]status{}, lost: true}
	if l.nodes == nil {
		l.nodes = func() []string { return nil }
	}
	if l.awaits == nil {
		l.awaits = func() string { return "" }
	}
	return l
}

// poll returns the changes since the last poll.
func (l *poller) poll(ctx context.Context, why hint) []Event {
	awaited, gone := l.pollAwaited(ctx)
	if awaited != "" && !gone && why != noHint && !l.lost {
		return nil
	}
	quorate, text, v, err := l.counters(ctx, why)
	switch {
	case err != nil:
		return l.failed(ctx, err)
	case l.lost || v.StartTime != l.versions.StartTime:
		why |= journalHint
	}
	changes := l.compare(ctx, v)
	if quorate != l.quorate {
		changes = append(changes, Event{Change: QuorumChanged})
	}
	if gone {
		changes = append(changes, Event{Change: FileChanged, File: awaited})
	}
	l.lost, l.garbled, l.quorate, l.text, l.versions = false, 0, quorate, text, v
	for _, name := range l.files {
		if l.changed(ctx, name) {
			changes = append(changes, Event{Change: FileChanged, File: name})
		}
	}
	return append(changes, l.pollStatuses(ctx, why)...)
}

// pollAwaited returns the directory of [WatchConfig.Awaits], and whether it was removed.
func (l *poller) pollAwaited(ctx context.Context) (name string, gone bool) {
	name = l.awaits()
	if name == "" {
		return "", false
	}
	m := l.fs.mount
	_, err := bound(ctx, m, m.read, func() (Info, error) { return m.Fresh(name) }, nil)
	return name, errors.Is(err, syscall.ENOENT)
}

// failed handles a poll that failed. A text that cannot be parsed may be parts of two, and
// the next poll gets a whole one.
func (l *poller) failed(ctx context.Context, err error) []Event {
	if errors.Is(err, ErrGarbled) {
		l.garbled++
		if l.garbled < garbledTries {
			return nil
		}
	}
	if l.lost || ctx.Err() != nil {
		return nil
	}
	l.lost = true
	return []Event{{Change: MountLost}}
}

// counters reads the change counters. They do not count changes of the quorum, so that is
// read from the mount. A write to the journal is no sign of such a change, so a poll for it
// skips that if pmxcfs answers over the IPC.
func (l *poller) counters(ctx context.Context, why hint) (quorate bool, text []byte, v Versions, err error) {
	text, err = l.fs.ask(ctx, func(ctx context.Context) ([]byte, error) { return l.fs.cfg.IPC.Versions(ctx) })
	quorate = l.quorate
	if unanswered := errors.Is(err, errUnanswered); unanswered || err == nil && (l.lost || why != journalHint) {
		var now localView
		now, err = l.local(ctx, unanswered)
		if unanswered {
			text = now.counters
		}
		quorate = now.quorate
	}
	if err != nil {
		return false, nil, v, err
	}
	v = l.versions
	if l.lost || !bytes.Equal(text, l.text) {
		if v, err = parseVersions(text); err != nil {
			err = &kindError{ErrGarbled, err}
		}
	}
	return quorate, text, v, err
}

// localView is read from the mount.
type localView struct {
	quorate  bool
	counters []byte
}

// local reads the quorum from the mount, and also the counters if asked to.
func (l *poller) local(ctx context.Context, counters bool) (localView, error) {
	m := l.fs.mount
	return bound(ctx, m, m.read, func() (v localView, err error) {
		info, err := m.checkMounted()
		v.quorate = info.Mode&writeBit != 0
		if err == nil && counters {
			v.counters, err = m.ReadFile(versionFile)
		}
		return v, err
	}, nil)
}

// compare returns an event for each counter that changed. After a restart of pmxcfs that is
// all of them.
func (l *poller) compare(ctx context.Context, v Versions) []Event {
	var changes []Event
	anew := l.lost || v.StartTime != l.versions.StartTime
	if anew {
		changes = append(changes, Event{Change: MountBack})
		if m, err := l.fs.Members(ctx); err == nil {
			l.node = m.Node
		}
	}
	if anew || v.Members != l.versions.Members {
		changes = append(changes, Event{Change: MembersChanged})
	}
	if anew || v.Guests != l.versions.Guests {
		changes = append(changes, Event{Change: GuestsChanged})
	}
	for _, name := range countedFiles {
		if anew || v.Files[name] != l.versions.Files[name] {
			changes = append(changes, Event{Change: FileChanged, File: name})
		}
	}
	return changes
}

// To read one status costs as much as all counters. With a reliable journal, polls without
// a hint are only a precaution.
const (
	statusesPerPoll  = 2 // read in turn
	pollsPerStatuses = 6 // with a journal: polls until some are read
)

// pollStatuses reads status files of LRMs and compares them: all after a write to the
// journal, that of this node after a local change, and otherwise a few in turn.
func (l *poller) pollStatuses(ctx context.Context, why hint) []Event {
	nodes := l.nodes()
	chosen := nodes
	switch {
	case len(nodes) == 0:
		return nil
	case why&journalHint != 0:
	case why&localHint != 0 && slices.Contains(nodes, l.node):
		chosen = []string{l.node}
	default:
		l.skipped++
		if l.journal && l.skipped < pollsPerStatuses {
			return nil
		}
		l.skipped = 0
		chosen = l.inTurn(nodes)
	}
	var changes []Event
	for _, node := range chosen {
		if l.changed(ctx, LRMStatusFile(node)) {
			changes = append(changes, Event{Change: FileChanged, File: LRMStatusFile(node)})
		}
	}
	return changes
}

// inTurn returns the next nodes to read. It leaves out the local one, whose file is
// watched.
func (l *poller) inTurn(nodes []string) []string {
	others := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return n == l.node })
	if len(others) <= statusesPerPoll {
		return others
	}
	var chosen []string
	for range statusesPerPoll {
		chosen = append(chosen, others[l.next%len(others)])
		l.next = (l.next + 1) % len(others)
	}
	return chosen
}

// changed reads a file and reports whether it differs from the last time.
func (l *poller) changed(ctx context.Context, name string) bool {
	content, err := l.fs.Read(ctx, name)
	if err != nil && !errors.Is(err, ErrAbsent) {
		return false // the next poll finds out why
	}
	now := status{present: err == nil, content: content}
	before, known := l.statuses[name]
	l.statuses[name] = now
	return known && (before.present != now.present || !bytes.Equal(before.content, now.content))
}
