//go:build e2e

package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The tests decode what the product publishes with their own types, so that they also run against another release.

type condition struct{ Fault, Storage, Obstacle string }

// conditions is that key of an lrm_status.
type conditions struct {
	Links    map[string]condition
	Storages map[storage]condition
	Disks    map[string]condition
}

func (c *cluster) conditions(node string) conditions {
	c.t.Helper()
	data, err := c.Node(spare).Files().Read("nodes/" + node + "/lrm_status")
	require.NoError(c.t, err)
	var status struct{ Conditions conditions }
	require.NoError(c.t, json.Unmarshal(data, &status))
	return status.Conditions
}

// awaitConditions waits until what a node publishes is as wanted, and returns it.
func (c *cluster) awaitConditions(node, what string, wanted func(conditions) bool) (now conditions) {
	c.t.Helper()
	c.eventually(node+" publishes that "+what, func() (bool, error) {
		if now = c.conditions(node); !wanted(now) {
			return false, fmt.Errorf("it publishes %+v", now)
		}
		return true, nil
	})
	return now
}

// awaitWorking waits until the probes of a node have confirmed the storages.
func (c *cluster) awaitWorking(node string, storages ...storage) {
	c.t.Helper()
	for _, id := range storages {
		c.awaitConditions(node, fmt.Sprintf("%s works", id), func(now conditions) bool {
			state, known := now.Storages[id]
			return known && state.Fault == ""
		})
	}
}

// awaitFailed waits until a node reports a fault of each storage.
func (c *cluster) awaitFailed(node string, storages ...storage) {
	c.t.Helper()
	for _, id := range storages {
		now := c.awaitConditions(node, fmt.Sprintf("%s has failed", id), func(now conditions) bool { return now.Storages[id].Fault != "" })
		c.t.Logf("%s on %s: %s", id, node, now.Storages[id].Fault)
	}
}

// finding is one of doctor.
type finding struct{ Check, Severity, Text string }

// ask runs a report of ha-manager, whose exit code is its verdict, and returns its output.
func (c *cluster) ask(node string, args ...string) string {
	c.t.Helper()
	return c.run(node, append([]string{"sh", "-c", `ha-manager "$@" || true`, "sh"}, args...)...)
}

func (c *cluster) doctor(node string) []finding {
	c.t.Helper()
	out := c.ask(node, "doctor", "--json")
	var report struct{ Findings []finding }
	require.NoError(c.t, json.Unmarshal([]byte(out), &report), out)
	return report.Findings
}

var storageCheck = regexp.MustCompile(`storage|disk`)

// alarms returns what the three reports have against the guests and their storages. The findings of doctor about
// other things, such as the single link of corosync, are left out.
func (c *cluster) alarms() (alarms []string) {
	c.t.Helper()
	if out := c.ask(spare, "status", "--check"); !strings.HasPrefix(out, "HA OK") {
		alarms = append(alarms, "status --check: "+out)
	}
	for _, f := range c.doctor(spare) {
		if f.Severity == "critical" || f.Severity == "warning" && storageCheck.MatchString(f.Check) {
			alarms = append(alarms, fmt.Sprintf("doctor: %s: %s", f.Check, f.Text))
		}
	}
	out := c.ask(spare, "simulate", "--each")
	if strings.Count(out, ": survived") != len(names) || strings.Contains(out, "Down already") {
		alarms = append(alarms, "simulate --each: "+out)
	}
	return alarms
}

// awaitAllClear waits until no report has an alarm.
func (c *cluster) awaitAllClear() {
	c.t.Helper()
	c.eventually("no report has an alarm", func() (bool, error) {
		if alarms := c.alarms(); len(alarms) > 0 {
			time.Sleep(2 * time.Second) // each poll starts three programs
			return false, errors.New(strings.Join(alarms, "\n"))
		}
		return true, nil
	})
}

// notifications returns those that were sent so far, as JSON.
func (c *cluster) notifications() []string {
	data, err := os.ReadFile(c.Shared("notifications"))
	if !errors.Is(err, fs.ErrNotExist) {
		assert.NoError(c.t, err)
	}
	return slices.Collect(strings.Lines(string(data)))
}

// notMoved is in the subject of the notification that a guest stays on a node with a fault.
const notMoved = "could not be moved"

// awaitNotMoved waits until the administrator is told that a guest stays where it is.
func (c *cluster) awaitNotMoved(g *guest) {
	c.t.Helper()
	c.eventually("a notification says that "+g.sid()+" is not moved", func() (bool, error) {
		c.requireUntouched(g)
		return c.notifiedNotMoved(g), nil
	})
}

func (c *cluster) notifiedNotMoved(g *guest) bool {
	return slices.ContainsFunc(c.notifications(), func(text string) bool {
		return strings.Contains(text, g.sid()) && strings.Contains(text, notMoved)
	})
}
