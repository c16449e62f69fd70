package feasible_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

const hour = 3600

// replicating returns a cluster in which node1 replicates vm:100 to node2.
func replicating(schedule string, state ha.Replica) *cluster {
	c := lab()
	c.files["replication.cfg"] = "local: 100-0\n\ttarget node2\n"
	if schedule != "" {
		c.files["replication.cfg"] += "\tschedule " + schedule + "\n"
	}
	replicas := map[string]map[string]ha.Replica{"100": {"node2": state}}
	c.lrms["node1"] = &ha.LRMStatus{Timestamp: now, Conditions: ha.Conditions{Replicas: replicas}}
	return c
}

func replicaOf(t *testing.T, c *cluster) feasible.Replica {
	t.Helper()
	all := feasible.New(c).Replicas("vm:100", "node1")
	require.Len(t, all, 1)
	return all[0]
}

func TestReplicationJob(t *testing.T) {
	t.Run("job is overdue by its own schedule", func(t *testing.T) {
		for schedule, limit := range map[string]ha.Epoch{
			"": 2 * hour, "*/30": 2 * hour, "*/2:00": 3.5 * hour, "2,22:30": 26 * hour, "daily": 31 * hour,
			"mon..fri": 91 * hour, "sun 01:00": 211 * hour, "monthly": 931 * hour,
		} {
			problem := func(age ha.Epoch, running bool) string {
				return replicaOf(t, replicating(schedule, ha.Replica{LastSync: now - age, Running: running})).Problem
			}
			assert.Empty(t, problem(limit, false), schedule)
			assert.Equal(t, "is overdue", problem(limit+1, false), schedule)
			assert.Empty(t, problem(limit+24*hour, true), schedule)
			assert.Equal(t, "is overdue, and its current run has not finished", problem(limit+24*hour+1, true), schedule)
		}
		assert.Equal(t, "is not scheduled to run again", replicaOf(t, replicating("2015-10-21", ha.Replica{LastSync: now})).Problem)
	})

	t.Run("schedule that is not understood is not checked", func(t *testing.T) {
		c := replicating("*-*~1", ha.Replica{LastSync: now - 720*hour})
		r := replicaOf(t, c)
		require.Empty(t, r.Problem)
		require.Contains(t, r.Unchecked, "the schedule '*-*~1' is not understood")
		require.Equal(t, feasible.Unknown, c.ask("vm:100", "scsi0: tank:disk\n", "node2", feasible.Recovery).Verdict)
	})

	t.Run("no job runs with a damaged state file", func(t *testing.T) {
		c := replicating("", ha.Replica{})
		c.lrms["node1"].Conditions = ha.Conditions{ReplicationFault: "the file is damaged"}
		require.Equal(t, "cannot run (the file is damaged)", replicaOf(t, c).Problem)
		answer := c.ask("vm:100", "scsi0: tank:disk\n", "node2", feasible.Recovery)
		require.True(t, answer.Reasons[0].Risk)
		require.Contains(t, answer.Reasons[0].Text, "old or missing")
	})
}
