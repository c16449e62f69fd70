// Package cli has what all subcommands of ha-manager share: their environment, common options, errors and
// output.
//
// A subcommand is a [Reader] or a [Writer]. A reader gets a [Query], which cannot change files; a writer
// gets an [Edit].
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"
	"unicode"

	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/store"
	"pveha/node/hang"
)

// Reader is the action of a command that changes nothing.
type Reader func(ctx context.Context, q *Query, p cmdline.Params) error

// Writer is the action of any other command.
type Writer func(ctx context.Context, e *Edit, p cmdline.Params) error

// Query is the environment of a command that only reads.
type Query struct {
	ReadEnv
	snapshot.Files
	Stdio  cmdline.Stdio
	Answer *Answer
}

// NewQuery begins a call.
func NewQuery(env ReadEnv, stdio cmdline.Stdio) *Query {
	env.Cluster = readOnly{env.Cluster}
	return &Query{
		ReadEnv: env,
		Files:   snapshot.NewFiles(env.Cluster, stdio.Err),
		Stdio:   stdio,
		Answer:  &Answer{Format: cmdline.Text, out: stdio.Out},
	}
}

// readOnly hides all other methods of the file system.
type readOnly struct{ Cluster }

// StoreStarted implements [snapshot.StartSource].
func (r readOnly) StoreStarted(ctx context.Context) ha.Epoch {
	if source, isKnown := r.Cluster.(snapshot.StartSource); isKnown {
		return source.StoreStarted(ctx)
	}
	return 0
}

// StoreConditions implements [snapshot.ConditionSource].
func (r readOnly) StoreConditions(ctx context.Context) (map[string]hang.Condition, store.Members, error) {
	if source, isKnown := r.Cluster.(snapshot.ConditionSource); isKnown {
		return source.StoreConditions(ctx)
	}
	return nil, store.Members{}, nil
}

// Quietly returns a query that prints no warnings.
func (q *Query) Quietly() *Query {
	quiet := *q
	quiet.Stdio.Err, quiet.Warnings = io.Discard, io.Discard
	return &quiet
}

// Reach returns nil if pmxcfs can be read, and otherwise one line that says so, with the next step.
// Only a standalone command has to ask: no other is run without pmxcfs.
func (q *Query) Reach(ctx context.Context) error { return WithNextStep(q.Cluster.Access(ctx)) }

// RequireQuorum fails without quorum.
func (q *Query) RequireQuorum(ctx context.Context) error {
	quorate, err := q.Quorate(ctx)
	if err != nil {
		return err
	}
	if !quorate {
		return ErrNoQuorum
	}
	return nil
}

// CheckNode refuses a node that is not in the cluster.
func (q *Query) CheckNode(ctx context.Context, node string) error {
	nodes, err := q.Nodes(ctx)
	if err != nil {
		return err
	}
	if !slices.Contains(nodes, node) {
		return fmt.Errorf("no such cluster node '%s'", node)
	}
	return nil
}

// Snapshot reads the state of the cluster. See [snapshot.Take].
func (q *Query) Snapshot(ctx context.Context) (*snapshot.Snapshot, error) {
	s, err := snapshot.Take(ctx, q.Files, q.Host.Node(), q.Clock.Now)
	if err != nil {
		return nil, err
	}
	if q.Machine != nil {
		s.Isolation = q.Machine(ctx).Isolation()
	}
	return s, nil
}

// FaultPatience is how long a status usually spends on the files of the guests that a fault may affect.
const FaultPatience = 10 * time.Second

// SnapshotWithFaults also finds the faults of links, storages, VMs and replication jobs. What it cannot examine within
// patience is reported as not checked.
func (q *Query) SnapshotWithFaults(ctx context.Context, patience time.Duration) (*snapshot.Snapshot, error) {
	s, err := q.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	if err := q.readFaults(ctx, s, patience); err != nil {
		return nil, err
	}
	return s, nil
}

// FaultsOf returns the faults of one service.
func (q *Query) FaultsOf(ctx context.Context, sid ha.SID) ([]snapshot.FaultGroup, error) {
	s, err := q.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(s.Manager.ServiceStatus, func(other ha.SID, _ *ha.ServiceStatus) bool { return other != sid })
	err = q.readFaults(ctx, s, FaultPatience)
	return s.FaultGroups(), err
}

func (q *Query) readFaults(ctx context.Context, s *snapshot.Snapshot, patience time.Duration) error {
	var failure error
	src := snapshot.FaultSources{Cluster: q.Source}
	src.OutOfTime = func() bool { return q.Clock.Now().Sub(s.Now) > patience }
	src.Read = func(name string) (data []byte, _ error) {
		if !errors.Is(failure, store.ErrTimeout) { // each further call would wait as long
			data, failure = q.Read(ctx, name)
		}
		return data, failure
	}
	if q.Machine != nil {
		src.Replicas, _ = q.Machine(ctx).Replicas() // doctor reports the error
	}
	s.ReadFaults(ctx, src)
	if errors.Is(failure, store.ErrTimeout) {
		return failure
	}
	return nil
}

// IntactSnapshot is for a command that acts on the state. It also fails if a status file cannot be parsed.
func (q *Query) IntactSnapshot(ctx context.Context) (*snapshot.Snapshot, error) {
	s, err := q.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	if len(s.Damaged) > 0 {
		return nil, s.Damaged[0]
	}
	return s, nil
}

var errNoSnapshot = errors.New("not possible here: there is no snapshot of the cluster")

// Predictor reads the inputs of a master, for a prediction.
func (q *Query) Predictor(ctx context.Context) (Predictor, error) {
	return q.PredictorOf(ctx, snapshot.Read(ctx, q.Cluster, q.Host.Node(), q.Clock.Now))
}

// PredictorOf is Predictor for a command that has a snapshot already.
func (q *Query) PredictorOf(ctx context.Context, s *snapshot.Snapshot) (Predictor, error) {
	if q.NewPredictor == nil {
		return nil, errNoSnapshot
	}
	predictor, err := q.NewPredictor(ctx, s)
	if err != nil {
		return nil, fmt.Errorf("cannot take a snapshot of the cluster: %w", err)
	}
	if model, ok := predictor.(*whatif.Model); ok && q.Machine != nil {
		return model.WithQDevice(q.Machine(ctx).QDeviceSilent), nil
	}
	return predictor, nil
}

// maxUserName limits the recorded name. A Proxmox VE user has at most 64 characters, and the name of an
// API token is appended to that.
const maxUserName = 160

// User returns who runs the command, as one word. The API routes set PVE_HA_USER to the Proxmox VE user or
// token.
func (q *Query) User() string {
	name := ""
	if q.Stdio.Getenv != nil {
		name = cmp.Or(q.Stdio.Getenv("PVE_HA_USER"), q.Stdio.Getenv("SUDO_USER"), q.Stdio.Getenv("LOGNAME"))
	}
	letters := []rune(cmp.Or(name, "root"))
	for i, r := range letters {
		if unicode.IsSpace(r) || !unicode.IsPrint(r) {
			letters[i] = '_'
		}
	}
	return string(letters[:min(len(letters), maxUserName)])
}

// Examine returns the facts about the files alone.
func (q *Query) Examine(ctx context.Context) *doctor.Facts {
	return doctor.Gather(ctx, doctor.Sources{Node: q.Host.Node(), Now: q.Clock.Now, Cluster: q.Cluster})
}

// Sources returns where the facts about the files and this node's watchdog come from.
func (q *Query) Sources() doctor.Sources {
	return doctor.Sources{
		Node: q.Host.Node(), Now: q.Clock.Now, Cluster: q.Cluster,
		Agents: q.Agents, Settings: q.Host.WatchdogSettings, Watchdog: q.Watchdog, Incidents: q.Incidents, Guests: true,
	}
}

// ExamineAll returns all facts that "doctor" relies on.
func (q *Query) ExamineAll(ctx context.Context) *doctor.Facts {
	src := q.Sources()
	if q.Machine != nil {
		src.Machine = q.Machine(ctx)
	}
	if q.NewPredictor != nil {
		src.Losses = func(s *snapshot.Snapshot) ([]*whatif.Report, error) {
			predictor, err := q.LossPredictor(ctx, s)
			if err != nil {
				return nil, err
			}
			return doctor.Predict(predictor)
		}
	}
	return doctor.Gather(ctx, src)
}

// Releases returns the releases of the nodes, as far as they are known.
func (q *Query) Releases(ctx context.Context) (release.Cluster, error) {
	nodes, err := q.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	known := release.Cluster{}
	for _, node := range nodes {
		known[node] = q.ReleaseOf(ctx, node)
	}
	return known, nil
}

// ReleaseOf returns the release of a node, as far as it is known.
func (q *Query) ReleaseOf(ctx context.Context, node string) release.Node {
	info, _ := q.Cluster.KV(ctx, node, "version-info")
	lrm, err := q.Quietly().LRMStatus(ctx, node)
	if err != nil {
		return release.Of(info, "")
	}
	return release.Of(info, lrm.Daemons())
}

// RequireFeature fails if a node of the cluster is too old for a feature. Such a
// node would drop the setting, or do the opposite.
func (q *Query) RequireFeature(ctx context.Context, f release.Feature) error {
	nodes, err := q.Releases(ctx)
	if err != nil {
		return err
	}
	if len(nodes.Lack(f)) == 0 {
		return nil
	}
	return errors.New(nodes.Warning(f))
}

// Columns returns the width of the terminal, or 0 if the output goes elsewhere.
func (q *Query) Columns() int {
	if q.Stdio.Terminal == nil {
		return 0
	}
	columns, _ := q.Stdio.Terminal.Size()
	return cmp.Or(columns, cmdline.Columns)
}

// WholeConfig reads the rules, the groups, and the resources that have a guest.
func (q *Query) WholeConfig(ctx context.Context) (c whatif.Config, err error) {
	resources, err := q.Resources(ctx)
	if err != nil {
		return c, err
	}
	if c.Services, err = q.Services(ctx, resources); err != nil {
		return c, err
	}
	maps.DeleteFunc(c.Services, func(_ ha.SID, s ha.ServiceConfig) bool { return s.Node == "" })
	if c.Rules, err = q.Rules(ctx); err != nil {
		return c, err
	}
	c.Groups, err = q.Groups(ctx)
	return c, err
}
