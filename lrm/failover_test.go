package lrm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/health"
)

const (
	checkedContainer ha.SID = "ct:200"
	commandPolicy    string = "health: alive\n\tall 1\n\tcommand check\n"
)

// checkingContainer returns a node that runs a container whose check has not run yet.
func checkingContainer(t *testing.T, policy string, maxRelocate int) (*world, *lrm.LRM) {
	t.Helper()
	w, l := checking(t)
	w.manager.ServiceStatus[checkedContainer] = &ha.ServiceStatus{State: ha.Started, Node: here, UID: "ct", Running: true}
	w.services[checkedContainer] = ha.ServiceConfig{Node: here, State: ha.RequestStarted, MaxRelocate: maxRelocate}
	w.guests.running[checkedContainer] = true
	w.inside[checkedContainer] = health.Observation{Life: "1", State: health.Running}
	w.setPolicies(policy, checkedContainer)
	return w, l
}

// checkGives lets the check give one answer for some time, under a master that finds no other node. It returns the
// reactions of the LRM.
func (w *world) checkGives(l *lrm.LRM, answer health.Answer, seconds ha.Seconds) (reactions []string) {
	o, entry := w.inside[checkedContainer], w.manager.ServiceStatus[checkedContainer]
	o.Answer = answer
	for end := w.now.Add(seconds); w.now < end; {
		w.inside[checkedContainer] = o
		w.round(l)
		if len(w.only("agent shutdown")) > 0 {
			reactions = append(reactions, "restart")
			o.Life += "+"
		}
		if result, answered := w.written.Results[entry.UID]; answered {
			if result.ExitCode == ha.ExitError {
				reactions = append(reactions, "failover")
			}
			entry.UID += "+"
		}
	}
	return reactions
}

func TestHealthFailover(t *testing.T) {
	t.Run("check that keeps failing ends in a failover", func(t *testing.T) {
		for name, c := range map[string]struct {
			settings    string
			maxRelocate int
			want        []string
		}{
			"by default":          {"", 1, []string{"restart", "failover", "restart", "restart"}},
			"with one restart":    {"\tmax-restarts 1\n", 1, []string{"restart", "failover"}},
			"with max_relocate 0": {"", 0, []string{"restart", "restart", "restart"}},
			"with max-crashes 0":  {"\tmax-crashes 0\n", 1, []string{"restart", "restart", "restart"}},
		} {
			w, l := checkingContainer(t, commandPolicy+c.settings, c.maxRelocate)
			require.Empty(t, w.checkGives(l, health.Answered, 30), name)
			require.Equal(t, c.want, w.checkGives(l, health.Silent, 3000), name)
		}
	})

	t.Run("slow start gets more time", func(t *testing.T) {
		w, l := checkingContainer(t, commandPolicy+"\tmax-restarts 1\n", 1)
		w.checkGives(l, health.Answered, 30)
		require.Equal(t, []string{"restart"}, w.checkGives(l, health.Silent, 120+4*120))
		require.Empty(t, w.checkGives(l, health.Answered, 600))
		require.Equal(t, []string{"failover"}, w.checkGives(l, health.Silent, 160), "its restarts are used up")
	})

	t.Run("only a check that has succeeded somewhere counts", func(t *testing.T) {
		w, l := checkingContainer(t, commandPolicy, 1)
		w.checkGives(l, health.Answered, 30)
		passed := w.written.Health[checkedContainer]
		failedOver := passed
		failedOver.Failover = w.Now()

		for name, c := range map[string]struct {
			policy    string
			elsewhere ha.GuestHealth
			want      []string
		}{
			"nowhere":               {commandPolicy, ha.GuestHealth{}, nil},
			"on another node":       {commandPolicy, passed, []string{"failover"}},
			"with another command":  {"health: alive\n\tall 1\n\tcommand typo\n", passed, nil},
			"failovers are used up": {commandPolicy + "\tmax-restarts 1\n", failedOver, []string{"restart"}},
		} {
			w, l := checkingContainer(t, c.policy, 1)
			w.healthOf = map[string]map[ha.SID]ha.GuestHealth{elsewhere: {checkedContainer: c.elsewhere}}
			require.Equal(t, c.want, w.checkGives(l, health.Silent, 540), name)
		}
	})

	t.Run("fault is published at once and a replica with the next write", func(t *testing.T) {
		w, l := checking(t)
		for _, fault := range []string{"down", "", "down"} {
			w.conditions.Links = map[string]ha.Condition{"vmbr0": {Fault: fault}}
			w.round(l)
			require.Equal(t, w.conditions, w.written.Conditions)
		}
		w.conditions.Replicas = map[string]map[string]ha.Replica{"100": {elsewhere: {LastSync: w.Now()}}}
		w.round(l)
		require.Empty(t, w.written.Conditions.Replicas)
		w.round(l)
		require.Equal(t, w.conditions, w.written.Conditions)
	})
}
