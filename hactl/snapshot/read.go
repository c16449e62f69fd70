package snapshot

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// Unread is a file or a list that could not be read.
type Unread struct {
	Name string // of the file in the cluster file system
	Err  error  // its text has the name
}

// The names of the lists in [Unread].
const (
	GuestList  = ".vmlist"
	MemberList = ".members"
)

// Read takes a snapshot. It continues after an error, and prints nothing.
func Read(ctx context.Context, source Source, node string, now func() time.Time) *Snapshot {
	s := &Snapshot{
		Node: node, LRMs: map[string]*ha.LRMStatus{},
		Contents: map[string][]byte{}, Problems: map[string][]hacfg.Problem{}, ParseErrs: map[string]error{},
	}
	s.Quorate, s.QuorumErr = source.Quorate(ctx)
	s.Manager = cmp.Or(readStatus(ctx, s, source, store.ManagerStatusFile, ha.ParseManagerStatus), &ha.ManagerStatus{})
	s.noteDamage(store.ManagerStatusFile)
	s.readLists(ctx, source)
	s.Resources = Parse(ctx, s, source, store.ResourcesFile, hacfg.ParseResources)
	s.Services = ServicesOf(s.Resources, s.Guests)
	s.Rules = Parse(ctx, s, source, store.RulesFile, hacfg.ParseRules)
	s.Datacenter = Parse(ctx, s, source, store.DatacenterFile, hacfg.ParseDatacenter)
	s.Corosync = hacfg.ParseCorosync(s.ReadFile(ctx, source, store.CorosyncFile))
	s.readLRMs(ctx, source)
	s.Now = now()
	s.readStoreFaults(ctx, source)
	if !s.TimedOut() {
		s.readDrain(ctx, source)
		s.readConfigLock(ctx, source)
		s.readLags(ctx, source)
		s.readStoreStart(ctx, source)
	}
	s.readFenceDevices(ctx, source)
	if s.HasMaster() {
		s.SplitBrainRisk = s.findSplitBrainRisk()
	}
	s.Alarms = s.findAlarms()
	return s
}

func (s *Snapshot) readLists(ctx context.Context, source Source) {
	lists := NewFiles(source, io.Discard)
	s.Guests, _ = readList(ctx, s, GuestList, lists.Guests) // the error is in Unread
	s.Members, s.MembersErr = readList(ctx, s, MemberList, lists.Members)
	s.Online = maps.Clone(s.Members)
	s.Online[s.Node] = true
}

// readList returns an empty list with an error, and notes that in Unread.
func readList[T any](ctx context.Context, s *Snapshot, name string, read func(context.Context) (map[string]T, error)) (map[string]T, error) {
	list, err := map[string]T{}, cannot("read "+Path(name), store.ErrTimeout)
	if !s.TimedOut() {
		list, err = read(ctx)
	}
	if err != nil {
		s.Unread = append(s.Unread, Unread{name, err})
	}
	return list, err
}

func (s *Snapshot) readLRMs(ctx context.Context, source Source) {
	for _, node := range s.KnownNodes() {
		if lrm := readStatus(ctx, s, source, store.LRMStatusFile(node), ha.ParseLRMStatus); lrm != nil {
			s.LRMs[node] = lrm
		}
		if _, managed := s.Manager.NodeStatus[node]; managed || s.ManagerDamaged() {
			s.noteDamage(store.LRMStatusFile(node))
		}
	}
}

// KnownNodes returns every node that is a member or that the master knows, sorted.
func (s *Snapshot) KnownNodes() []string {
	nodes := slices.AppendSeq(slices.Collect(maps.Keys(s.Online)), maps.Keys(s.Manager.NodeStatus))
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// noteDamage adds a status file to Damaged if it cannot be parsed. JSON without any key of a status counts as an
// empty status, as it does for the Perl command.
func (s *Snapshot) noteDamage(name string) {
	err := s.ParseErrs[name]
	if damage, is := errors.AsType[*ha.StatusError](err); is && !errors.Is(err, ha.ErrNoStatus) {
		s.Damaged = append(s.Damaged, damage)
	}
}

// TimedOut reports whether a call has timed out. Each further call would wait as long.
func (s *Snapshot) TimedOut() bool {
	return slices.ContainsFunc(s.Unread, func(u Unread) bool { return errors.Is(u.Err, store.ErrTimeout) })
}

// ReadFile adds a file to the snapshot, and returns its content. That is nil if the file is missing or cannot be read.
func (s *Snapshot) ReadFile(ctx context.Context, source Source, name string) []byte {
	data, err := []byte(nil), store.ErrTimeout
	if !s.TimedOut() {
		data, err = source.Read(ctx, name)
	}
	switch {
	case err == nil:
		s.Contents[name] = append([]byte{}, data...) // not nil
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, store.ErrBadName): // a node with a bad name has no file
	default:
		s.Unread = append(s.Unread, Unread{name, cannot("read "+Path(name), err)})
	}
	return s.Contents[name]
}

// Parse adds a configuration file and its problems to a snapshot, and returns what it says.
func Parse[T any](ctx context.Context, s *Snapshot, source Source, name string, parse func(string, []byte) (T, []hacfg.Problem)) T {
	parsed, problems := parse(Path(name), s.ReadFile(ctx, source, name))
	s.Problems[name] = problems
	return parsed
}

// readStatus returns nil for a file that is damaged, and for that of a daemon that has never run.
func readStatus[T any](ctx context.Context, s *Snapshot, source Source, name string, parse func(string, []byte) (*T, error)) *T {
	data := s.ReadFile(ctx, source, name)
	if len(data) == 0 {
		return nil
	}
	parsed, err := parse(Path(name), data)
	if err != nil {
		s.ParseErrs[name] = err
		return nil
	}
	return parsed
}

// ReadErr returns why a file or a list could not be read, or nil.
func (s *Snapshot) ReadErr(name string) error {
	for _, u := range s.Unread {
		if u.Name == name {
			return u.Err
		}
	}
	return nil
}

// Fault returns why a file cannot be read or parsed, or nil.
func (s *Snapshot) Fault(name string) error { return cmp.Or(s.ReadErr(name), s.ParseErrs[name]) }
