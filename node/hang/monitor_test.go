package hang_test

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/hang"
)

// cluster has the nodes n1 to n3, of which n3 can be in trouble.
type cluster struct {
	mu     sync.Mutex
	groups map[string][]int
	alerts []string
	n3     trouble
	since  int64 // when the trouble began
}

type trouble struct {
	perl, mute, offline    bool
	silentLRM, silentStatd bool
	mode                   ha.LRMMode
	skew                   int64
}

// set changes the trouble, lets time pass, and returns the subjects of all notifications.
func (c *cluster) set(t trouble, d time.Duration) []string {
	c.mu.Lock()
	c.n3 = t
	c.since = time.Now().Unix()
	c.mu.Unlock()
	time.Sleep(d)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.alerts
}

func (c *cluster) lastTime(silent bool) int64 {
	if silent {
		return c.since + c.n3.skew
	}
	return time.Now().Unix() + c.n3.skew
}

type node struct {
	*cluster
	id int
}

func (n node) Members(context.Context) (store.Members, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return store.Members{Node: fmt.Sprint("n", n.id), Nodes: map[string]store.Member{
		"n1": {ID: 1, Online: true}, "n2": {ID: 2, Online: true}, "n3": {ID: 3, Online: !n.n3.offline},
	}}, nil
}

func (n node) Read(_ context.Context, name string) ([]byte, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	status := ha.LRMStatus{State: ha.LRMActive, Timestamp: ha.Epoch(time.Now().Unix()), Release: "5.2.8"}
	switch name {
	case store.CorosyncFile:
		return []byte{}, nil
	case store.LRMStatusFile("n3"):
		status.Timestamp = ha.Epoch(n.lastTime(n.n3.silentLRM))
		status.Mode = n.n3.mode
		if n.n3.perl {
			status.Release = ""
		}
	}
	return status.Encode(), nil
}

func (n node) Usage(context.Context) (map[string]store.UsageRow, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return map[string]store.UsageRow{"pve-node-9.0/n3": {"3600", "", fmt.Sprint(n.lastTime(n.n3.silentStatd))}}, nil
}

func (n node) Nodes(_ context.Context, group string) ([]int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Sorted(slices.Values(n.groups[group])), nil
}

// Join takes a moment, so that LRMs which check at the same time all find the group empty.
func (n node) Join(_ context.Context, group string) (io.Closer, error) {
	time.Sleep(time.Millisecond)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.groups[group] = append(n.groups[group], n.id)
	return membership{n, group}, nil
}

type membership struct {
	node
	group string
}

func (m membership) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.groups[m.group] = slices.DeleteFunc(m.groups[m.group], func(id int) bool { return id == m.id })
	return nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}

func (n node) isMute(ctx context.Context, limit time.Duration) bool {
	n.mu.Lock()
	mute := n.id == 3 && n.n3.mute
	n.mu.Unlock()
	return mute && sleep(ctx, limit) == nil
}

func (n node) alert(subject, _ string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.alerts = append(n.alerts, subject)
}

func (c *cluster) start(ctx context.Context, ids ...int) {
	for _, id := range ids {
		n := node{c, id}
		m := &hang.Monitor{Files: n, Groups: n, IsMute: n.isMute, Sleep: sleep, Log: func(ha.Entry) {}, Alert: n.alert}
		go m.Run(ctx)
	}
}

func (c *cluster) survey(t *testing.T) map[string]hang.Condition {
	t.Helper()
	members, _ := node{c, 1}.Members(t.Context())
	found, err := hang.Survey(t.Context(), node{c, 1}, members)
	require.NoError(t, err)
	return found
}

func TestOnlyAHangRaisesTheAlarm(t *testing.T) {
	const hour = 3600
	for name, test := range map[string]struct {
		trouble
		want hang.Condition
	}{
		"hang":                       {trouble{mute: true, silentLRM: true, silentStatd: true}, hang.Hung},
		"hang without pvestatd":      {trouble{mute: true}, hang.Hung},
		"hang of a removed node":     {trouble{mute: true, offline: true}, ""},
		"all daemons killed":         {trouble{silentLRM: true, silentStatd: true}, ""},
		"Perl: hang":                 {trouble{perl: true, silentLRM: true, silentStatd: true}, hang.Suspected},
		"Perl: hang, clock is ahead": {trouble{perl: true, silentLRM: true, silentStatd: true, skew: hour}, hang.Suspected},
		"Perl: LRM killed":           {trouble{perl: true, silentLRM: true}, ""},
		"Perl: pvestatd stopped":     {trouble{perl: true, silentStatd: true}, ""},
		"Perl: both stopped":         {trouble{perl: true, silentLRM: true, silentStatd: true, mode: ha.ModeRestart}, ""},
		"Perl: clock is behind":      {trouble{perl: true, skew: -hour}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &cluster{groups: map[string][]int{}}
				c.start(t.Context(), 1, 2, 3)
				alerts := c.set(test.trouble, 10*time.Minute)
				require.Equal(t, test.want, c.survey(t)["n3"])
				if test.want == "" {
					require.Empty(t, alerts)
				} else {
					require.Len(t, alerts, 1)
				}
				require.Equal(t, alerts, c.set(trouble{perl: test.perl}, time.Minute))
				require.Empty(t, c.survey(t))
			})
		})
	}
}

func TestEachHangIsAnnouncedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{groups: map[string][]int{}}
		first, stop := context.WithCancel(t.Context())
		c.start(first, 1)
		time.Sleep(time.Second)
		c.start(t.Context(), 2, 3)
		time.Sleep(14 * time.Second)
		c.set(trouble{mute: true}, 15*time.Second)
		require.Empty(t, c.set(trouble{}, time.Minute), "a short pause")
		require.Equal(t, []string{"pmxcfs on node 'n3' hangs"}, c.set(trouble{mute: true}, 2*time.Minute))
		stop()
		c.start(t.Context(), 1)
		require.Len(t, c.set(trouble{mute: true}, 2*time.Minute), 1, "after a restart of an LRM")
		c.set(trouble{}, time.Minute)
		require.Len(t, c.set(trouble{mute: true}, 2*time.Minute), 2, "another hang")
	})
}

func TestRemedyKeepsTheQuorum(t *testing.T) {
	const qdevice = "quorum {\n device {\n model: net\n votes: 1\n net {\n algorithm: ffsplit\n }\n }\n}\n"
	for _, test := range []struct{ nodes, config, want string }{ // h hangs, + works, - is offline, b is local and blocked
		{"hb-", "", "too late to close the watchdogs"},
		{"hb+", "", "Run 'corosync-cfgtool -k 1'"},
		{"h++", "", "Run 'corosync-cfgtool -k 1'"},
		{"h+-", "", "no quorum"},
		{"h+", "", "no quorum"},
		{"h+", qdevice, "vote of the QDevice, and only then run 'corosync-cfgtool -k 1'"},
		{"hh++", "", "no quorum"},
		{"hh+++", "", "Run 'corosync-cfgtool -k 1'"},
	} {
		members := store.Members{Nodes: map[string]store.Member{}}
		conditions := map[string]hang.Condition{}
		for i, state := range test.nodes {
			name := fmt.Sprint("n", i+1)
			members.Nodes[name] = store.Member{ID: i + 1, Online: state != '-'}
			if state == 'b' {
				members.Node = name
				conditions[name] = hang.Blocked
			}
			if state == 'h' {
				conditions[name] = hang.Hung
			}
		}
		require.Contains(t, hang.Describe(conditions, members, hacfg.ParseCorosync([]byte(test.config)))[0].Remedy, test.want, test.nodes)
	}
}
