package fencedrill

import (
	"context"
	"encoding/xml"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	"pveha/crm/fencestate"
	"pveha/hactl/drain"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// machine is a server. As on real corosync, the cluster notices its loss late, and a shutdown leaves the cluster before
// the power goes off.
type machine struct {
	joins, leaves, dies time.Time // the last two are zero while it runs
	outletOff           bool
	boots               int
}

// rack has three nodes, and a machine outside the cluster. The last argument of a connection names its machine.
type rack struct {
	mu                   sync.Mutex
	now                  time.Time
	machines             map[string]*machine
	files                map[string][]byte
	offs                 []string // the machines that a device has switched off
	silent               string   // the machine whose devices do not answer
	onSleep              func()
	queryTime, orderTime time.Duration // of the devices of n2
	env                  *Env
}

const (
	rightBMCs    = "device bmc fence_bmc\nconnect bmc node=n1 ip=n1\nconnect bmc node=n2 ip=n2\nconnect bmc node=n3 ip=n3\n"
	rightOutlets = "device pdu fence_pdu ip=pdu\nconnect pdu node=n2 plug=n2\nconnect pdu node=n3 plug=n3\n"
)

var (
	swap     = strings.NewReplacer("=n2\n", "=n3\n", "=n3\n", "=n2\n")
	outsider = strings.NewReplacer("=n2\n", "=outsider\n")

	byShutdown  = Request{Node: "n2", Method: Shutdown}
	bySwitchOff = Request{Node: "n2", Method: SwitchOff}
)

func newRack(t *testing.T, config string) *rack {
	t.Helper()
	devices, err := hacfg.ParseFenceStrictly("", []byte(config))
	require.NoError(t, err)
	r := &rack{now: time.Unix(1_800_000_000, 0), machines: map[string]*machine{"n1": {}, "n2": {}, "n3": {}, "outsider": {}}, onSleep: func() {}}
	r.files = map[string][]byte{}
	r.env = &Env{
		Machine: Machine{Files: r, Agents: r, Nodes: r}, Local: "n1", Clock: r, Config: fence.Config{Devices: devices, FenceOptions: hacfg.DefaultFenceOptions()},
		Members: func(context.Context) (map[string]bool, error) {
			return map[string]bool{"n1": r.isOnline("n1"), "n2": r.isOnline("n2"), "n3": r.isOnline("n3")}, nil
		},
		Objections: func(context.Context, string) ([]string, error) { return nil, nil },
		Record:     func(string, ha.FenceRecord) {},
		Say:        func(text string) { t.Log(text) },
	}
	return r
}

func (r *rack) hasPassed(t time.Time) bool { return !t.IsZero() && !r.now.Before(t) }
func (r *rack) hasPower(name string) bool  { return !r.hasPassed(r.machines[name].dies) }

func (r *rack) isOnline(name string) bool {
	m := r.machines[name]
	return r.now.After(m.joins) && !r.hasPassed(m.leaves)
}

func (r *rack) Now() time.Time { return r.now }

func (r *rack) Sleep(ctx context.Context, d time.Duration) error {
	r.now = r.now.Add(d)
	r.onSleep()
	return ctx.Err()
}

func (r *rack) Read(_ context.Context, name string) ([]byte, error) { return r.files[name], nil }

func (r *rack) Write(_ context.Context, name string, data []byte) error {
	r.files[name] = data
	return nil
}

func (r *rack) state() *fencestate.State {
	return new(fencestate.Parse("", r.files[store.FenceStateFile]))
}

func (r *rack) Boot(_ context.Context, node string) (drain.Boot, error) {
	if !r.isOnline(node) {
		return drain.Boot{}, errors.New("no route to host")
	}
	m := r.machines[node]
	return drain.Boot{ID: strings.Repeat("b", 1+m.boots), Stopping: !m.dies.IsZero()}, nil
}

func (r *rack) PowerOff(_ context.Context, node, _ string) error {
	r.machines[node].leaves = r.now.Add(20 * time.Second)
	r.machines[node].dies = r.now.Add(2 * time.Minute)
	return errors.New("connection closed by remote host")
}

func (*rack) Describe(_ context.Context, agent string) (*fenceagent.Metadata, error) {
	parameter := map[string]string{"fence_bmc": "port_as_ip", "fence_pdu": "plug"}[agent]
	meta := &fenceagent.Metadata{Name: agent}
	text := `<a><parameters><parameter name="` + parameter + `"/></parameters><actions><action name="reboot"/></actions></a>`
	return meta, xml.Unmarshal([]byte(text), meta)
}

func (r *rack) Status(ctx context.Context, command hacfg.FenceCommand, _ ha.Seconds) fence.Answer {
	return r.Run(ctx, fence.Call{FenceCommand: command, Action: fence.Status})
}

func (r *rack) Run(_ context.Context, call fence.Call) fence.Answer {
	r.mu.Lock()
	defer r.mu.Unlock()
	key, name, _ := strings.Cut(call.Args[len(call.Args)-1], "=")
	m := r.machines[name]
	var err error
	switch timeout := time.Duration(call.Timeout) * time.Second; {
	case name != "n2":
	case call.Action == fence.Status:
		r.now = r.now.Add(r.queryTime)
	case r.hasPower(name) == (call.Action == fence.On): // as fence_ipmilan, which then only prints "Already ON"
	case r.orderTime > timeout: // the agent is killed, but the device has its order
		r.now = r.now.Add(timeout)
		err = errors.New("timeout")
	default:
		r.now = r.now.Add(r.orderTime)
	}
	switch {
	case name == r.silent:
		return fence.Answer{Err: errors.New("no answer")}
	case call.Action == fence.Off:
		r.offs = append(r.offs, name)
		*m = machine{dies: r.now, leaves: r.now.Add(8 * time.Second), outletOff: true, boots: m.boots}
	case call.Action == fence.On && !r.hasPower(name):
		*m = machine{joins: r.now.Add(11 * time.Minute), boots: m.boots + 1}
	}
	if key == "plug" {
		return fence.Answer{Off: m.outletOff}
	}
	return fence.Answer{Off: !r.hasPower(name), Err: err}
}

func TestDrill(t *testing.T) {
	for name, test := range map[string]struct {
		config, silent string
		request        Request
		failure        string
		offs           []string
		suspended      bool
		staysOff       bool
	}{
		"BMC":                 {config: rightBMCs + rightOutlets, request: byShutdown},
		"own BMC unreachable": {config: rightBMCs, silent: "n1", request: byShutdown},
		"BMC does not answer": {config: rightBMCs, silent: "n2", request: byShutdown, failure: "nothing was switched"},
		"swapped BMCs":        {config: swap.Replace(rightBMCs), request: byShutdown, failure: "'bmc' of n3 reported 'off'", suspended: true},
		"foreign BMC":         {config: outsider.Replace(rightBMCs), request: byShutdown, failure: "power it on yourself", suspended: true, staysOff: true},
		"outlet":              {config: rightBMCs + rightOutlets, request: bySwitchOff, offs: []string{"n2"}},
		"outlet, no option":   {config: rightOutlets, request: byShutdown, failure: "--switch-off"},
		"swapped outlets":     {config: swap.Replace(rightOutlets), request: bySwitchOff, failure: "n3 left", offs: []string{"n3"}, suspended: true},
		"foreign outlet": {
			config: outsider.Replace(rightOutlets), request: bySwitchOff, failure: "kept running", offs: []string{"outsider"}, suspended: true,
		},
		"this node": {config: rightBMCs, request: Request{Node: "n1", Method: Shutdown}, failure: "another node"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRack(t, test.config)
			r.silent = test.silent
			r.onSleep = func() { require.True(t, r.state().Drill.Holds("n2", ha.Epoch(r.now.Unix()))) }
			if err := r.env.Run(t.Context(), test.request); test.failure == "" {
				require.NoError(t, err)
				require.Len(t, r.state().Proofs, 1)
			} else {
				require.ErrorContains(t, err, test.failure)
				require.Empty(t, r.state().Proofs)
			}
			require.Equal(t, test.offs, r.offs)
			require.Equal(t, test.suspended, len(r.state().Suspensions) > 0)
			state := r.state()
			require.Equal(t, name == "swapped BMCs", state.StillMiswired(r.env.Config.Devices, "bmc") != nil)
			require.Equal(t, test.staysOff, r.state().Drill.Node != "")
			if test.suspended {
				require.False(t, r.state().Drill.Holds("n2", ha.Epoch(r.now.Unix())), "a cleared device is used at once")
			}
			for name := range r.machines {
				require.Equal(t, !test.staysOff || name != "n2", r.hasPower(name), name)
			}
		})
	}
}

func TestInterruptedDrillIsResumed(t *testing.T) {
	r := newRack(t, rightBMCs)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r.onSleep = cancel
	require.ErrorContains(t, r.env.Run(ctx, byShutdown), "n2 may be off")
	r.now = r.now.Add(time.Hour)
	require.NoError(t, r.env.Run(t.Context(), byShutdown))
	require.True(t, r.isOnline("n2"))
	require.Empty(t, r.offs)
}

func TestWrongOutletIsUsedOnce(t *testing.T) {
	r := newRack(t, swap.Replace(rightOutlets))
	r.onSleep = func() { require.NotEmpty(t, r.state().Suspensions, "the drill may die at any time") }
	require.Error(t, r.env.Run(t.Context(), bySwitchOff))
	r.now = r.now.Add(time.Hour)
	require.ErrorContains(t, r.env.Run(t.Context(), bySwitchOff), "is suspended")
	require.Len(t, r.offs, 1)
}

func TestLateObjectionStopsTheDrill(t *testing.T) {
	r := newRack(t, rightBMCs)
	var objections []string
	r.env.Objections = func(context.Context, string) ([]string, error) { return objections, nil }
	r.env.Say = func(string) { objections = []string{"a guest has been started"} }
	require.ErrorContains(t, r.env.Run(t.Context(), byShutdown), "a guest has been started")
	require.Zero(t, r.machines["n2"].dies)
}

func TestDrillMeasuresTheDevice(t *testing.T) {
	r := newRack(t, rightBMCs)
	r.queryTime, r.orderTime = 6*time.Second, 20*time.Second
	require.NoError(t, r.env.Run(t.Context(), byShutdown))
	require.EqualValues(t, 6+20+6, r.state().Proofs[0].Seconds)

	r.orderTime = 45 * time.Second
	require.ErrorContains(t, r.env.Run(t.Context(), byShutdown), "needs more than the timeout of 30 s")
	require.True(t, r.isOnline("n2"))
	require.Empty(t, r.state().Proofs)
	require.Empty(t, r.state().Suspensions, "the wiring is right")
}
