//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// moment is the time at which the worker of an order is killed.
type moment struct {
	notified string // order in the ledger that makes the moment last longer
	comes    string // shell condition that is true at that moment; $ID is the guest's
}

var moments = map[string]moment{
	"before the call":          {comes: `grep -ls '"vm:'$ID'"' /run/pve-ha-lrm/orders/*.json`},
	"in the call":              {notified: "hang", comes: `pgrep -f "^guest-action [a-z]+ vm $ID "`},
	"when the task runs":       {notified: "slow 5", comes: `pgrep -f "^guest-action-task task [a-z]+ vm $ID "`},
	"when the call has failed": {notified: "late", comes: `pgrep -f "^guest-action-task task [a-z]+ vm $ID "`},
	"when the task has ended":  {comes: `[ $(grep -cs "$WANTED vm:$ID " /srv/shared/notes) -gt $BEFORE ]`},
}

// killWorker kills the processes that execute the order of a guest: the worker, the
// program that calls the API, or both.
var killWorker = map[string]string{
	"the worker":  `kill -KILL $(grep -hs '"vm:'$ID'"' /run/pve-ha-lrm/orders/*.json | sed 's/.*"PID":\([0-9]*\).*/\1/')`,
	"its program": `pkill -KILL -f "^guest-action [a-z]+ vm $ID "`,
}

// Whichever of these processes is killed, and whenever: the guest ends up in the
// requested state, and nothing is done twice.
func TestKilledWorkers(t *testing.T) {
	t.Parallel()
	places, id := map[string]string{}, 100
	type victim struct{ guest, moment, what string }
	victims := []victim{}
	for name := range moments {
		for what := range killWorker {
			v := victim{fmt.Sprintf("vm:%d", id), name, what}
			victims = append(victims, v)
			places[v.guest] = names[id%len(names)]
			id++
		}
	}
	c := newCluster(t, places)
	t.Run("guests", func(t *testing.T) {
		for _, v := range victims {
			t.Run(v.what+" "+v.moment, func(t *testing.T) {
				t.Parallel()
				part := c.in(t)
				for range repeats(t) {
					part.killed(places[v.guest], v.guest, moments[v.moment], killWorker[v.what], "stopped")
					part.killed(places[v.guest], v.guest, moments[v.moment], killWorker[v.what], "started")
				}
			})
		}
	})
	c.settle()
	notes, err := c.Ledger.Notes()
	require.NoError(t, err)
	for _, guest := range c.guests {
		requireLives(t, notes, guest)
	}
}

// killed orders a stop or start of a guest, and kills a worker during the action.
func (c *cluster) killed(node, guest string, m moment, kill, wanted string) {
	c.t.Helper()
	_, id, _ := strings.Cut(guest, ":")
	notes, err := c.Ledger.Notes()
	require.NoError(c.t, err)
	before := 0
	for _, n := range notes {
		if n.Guest == guest && n.What == wanted {
			before++
		}
	}
	require.NoError(c.t, c.Ledger.SetBehaviour(guest, m.notified))
	c.run(node, "ha-manager", "set", guest, "--state", wanted)
	// On a busy machine this may be too late; then nothing was killed.
	_, _ = c.Node(node).Run("sh", "-c", fmt.Sprintf("ID=%s WANTED=%s BEFORE=%d; for i in $(seq 300); do if %s; then %s; exit; fi; sleep 0.02; done",
		id, wanted, before, m.comes, kill))
	require.NoError(c.t, c.Ledger.SetBehaviour(guest, ""))
	c.eventually(guest+" is "+wanted, func() (bool, error) {
		state, err := c.state(guest)
		running, err2 := c.Ledger.Running(guest)
		return state == ha.Error || string(state) == wanted && running == (wanted == "started"), errors.Join(err, err2)
	})
	state, err := c.state(guest)
	require.NoError(c.t, err)
	require.EqualValues(c.t, wanted, state)
}
