//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// served is a cluster with groups that a client outside uses without a pause, and whose addresses and disks are watched.
type served struct {
	*cluster
	groups []group
	client bed.Client

	mu      sync.Mutex
	answers []answers // for each group
	rows    []string  // whose commit the database has confirmed
	twice   []string
	byHand  bool // the test itself puts an address on a second node
}

type answers struct {
	last    time.Time
	longest time.Duration // between two
}

// sampleTime is the pause between two polls of the nodes, and between two requests to nginx.
const sampleTime = 25 * time.Millisecond

func (c *cluster) watch(groups ...group) *served {
	client, err := c.AddClient()
	require.NoError(c.t, err)
	s := &served{cluster: c, groups: groups, client: client, answers: make([]answers, len(groups))}
	ctx, stop := context.WithCancel(context.Background())
	var loops sync.WaitGroup
	repeat := func(pause time.Duration, step func()) {
		loops.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(pause) {
				step()
			}
		})
	}
	repeat(sampleTime, s.sample)
	for i, g := range groups {
		if g.mount == "" {
			repeat(sampleTime, func() { s.note(i, s.fetch(g.address)) })
			continue
		}
		row := 0
		repeat(10*sampleTime, func() {
			row++
			s.note(i, s.insert(strconv.Itoa(row)))
		})
	}
	c.t.Cleanup(func() {
		stop()
		loops.Wait()
		require.Empty(c.t, s.twice)
	})
	return s
}

func (s *served) note(i int, answered bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := &s.answers[i]; answered {
		a.last, a.longest = time.Now(), max(a.longest, time.Since(a.last))
	}
}

func (s *served) fetch(host string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+host+"/", http.NoBody) // the address is valid
	answer, err := (&http.Transport{DialContext: s.client.Dial, DisableKeepAlives: true}).RoundTrip(request)
	return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
}

func (s *served) sql(statement string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	psql := s.client.Command(ctx, s.Node(names[0]), "/usr/lib/postgresql/15/bin/psql", "-XAtc", statement, "postgresql://app:secret@"+database.address+"/app?sslmode=disable")
	out, err := psql.CombinedOutput()
	return string(out), err
}

func (s *served) insert(row string) bool {
	_, err := s.sql("create table if not exists rows (n int); insert into rows values (" + row + ")")
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		s.rows = append(s.rows, row)
	}
	return err == nil
}

// kernelShows reports whether a file of /proc has a text for the first process of a node.
func (s *served) kernelShows(node, file, text string) bool {
	content, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", s.Node(node).Leader(), file)) // it may be off
	return strings.Contains(string(content), text)
}

func (s *served) holders(file, text string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(node string) bool { return !s.kernelShows(node, file, text) })
}

func (s *served) holdersOf(address string) []string {
	return s.holders("net/fib_trie", "-- "+address+"\n")
}

func (s *served) sample() {
	s.mu.Lock()
	defer s.mu.Unlock()
	check := func(what string, holders func() []string) {
		if len(holders()) < 2 {
			return
		}
		if nodes := holders(); len(nodes) > 1 && len(s.twice) < 10 { // the first poll may have spanned a move
			s.twice = append(s.twice, fmt.Sprint(time.Now().Format(time.StampMilli), " ", what, " is on ", nodes))
		}
	}
	for _, g := range s.groups {
		if !s.byHand {
			check(g.address, func() []string { return s.holdersOf(g.address) })
		}
		if g.mount != "" {
			check(g.mount, func() []string { return s.holders("mountinfo", " "+g.mount+" ") })
		}
	}
}

// settled waits until all services run and are protected, and the client has answers. It returns the node of the first.
func (s *served) settled() (node string) {
	for i, g := range slices.Backward(s.groups) {
		s.eventually(fmt.Sprint(g.sids, " run on one node, and answer"), func() bool {
			asked, status := time.Now(), s.status()
			if first := status.ServiceStatus[g.sids[0]]; first != nil {
				node = first.Node
			}
			time.Sleep(20 * sampleTime)
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.answers[i].last.After(asked) && status.PublishedTimeouts() != ha.Timeouts{} && !slices.ContainsFunc(g.sids, func(sid ha.SID) bool {
				e := status.ServiceStatus[sid]
				return e == nil || e.Node != node || e.State != ha.Started || !e.Running || !status.IsProtected(sid)
			})
		})
	}
	return node
}

// outage returns for each group the longest time without an answer, until all is well again after a step.
func (s *served) outage(step func()) (gaps []time.Duration) {
	s.mu.Lock()
	for i := range s.answers {
		s.answers[i].longest = 0
	}
	s.mu.Unlock()
	step()
	s.settled()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.answers {
		gaps = append(gaps, a.longest.Round(10*time.Millisecond))
	}
	return gaps
}

// on waits until the addresses of all groups are on such a node, and all is well.
func (s *served) on(what string, such func(node string) bool) string {
	for _, g := range s.groups {
		s.eventually(g.address+" is "+what, func() bool { return slices.ContainsFunc(s.holdersOf(g.address), such) })
	}
	return s.settled()
}

func (s *served) awayFrom(node string) string {
	return s.on("away from "+node, func(other string) bool { return other != node })
}

// backOn waits until all groups have returned to a node by themselves.
func (s *served) backOn(node string) {
	require.Equal(s.t, node, s.on("back on "+node, func(other string) bool { return other == node }))
}

func (s *served) relocate(node string) {
	for _, g := range s.groups {
		if !slices.Contains(s.holdersOf(g.address), node) {
			s.run(node, "ha-manager relocate "+string(g.sids[0])+" "+node)
		}
	}
	require.Equal(s.t, node, s.on("on "+node, func(other string) bool { return other == node }))
}

// lose harms a node, and returns where the first group is then.
func (s *served) lose(node string, harm func(*cluster, string) error) string {
	s.gone[node] = true
	require.NoError(s.t, harm(s.cluster, node))
	return s.awayFrom(node)
}

// welcome brings a lost node back.
func (s *served) welcome(node string) {
	require.NoError(s.t, s.Mend(node))
	require.NoError(s.t, s.Boot(node))
	s.gone[node] = false
	s.online(node)
}

func (s *served) online(node string) {
	s.eventually(node+" is online", func() bool {
		return s.status().NodeStatus[node] == ha.NodeOnline && strings.Contains(s.anywhere("ha-manager status"), "lrm "+node+" (idle")
	})
}
