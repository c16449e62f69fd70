package commands

import (
	"context"
	"fmt"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/release"
)

// requestDisarm implements "crm-command disarm-ha".
func requestDisarm(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	if err := e.RequireFeature(ctx, release.Disarm); err != nil {
		return fmt.Errorf("cannot disarm: %w", err)
	}
	command := ha.Command{Kind: ha.CommandDisarm, Mode: ha.DisarmMode(p.Get("resource-mode"))}
	return queueAndWait(ctx, e, p, command, func(s *snapshot.Snapshot, sinceTaken time.Duration) Progress {
		return disarmProgress(s, command.Mode, sinceTaken)
	})
}

// disarmProgress is done when the master reports that no LRM has an open watchdog.
func disarmProgress(s *snapshot.Snapshot, mode ha.DisarmMode, sinceTaken time.Duration) Progress {
	disarm := s.Manager.Disarm
	switch {
	case disarm == nil && sinceTaken >= commandGrace:
		return Progress{Err: refusedError(s)}
	case disarm == nil:
		return waitingFor("HA is still armed")
	case disarm.Mode != mode && sinceTaken >= commandGrace:
		return Progress{Err: fmt.Errorf("HA is already %s with the resource mode '%s': arm it first", disarm.State, disarm.Mode)}
	case disarm.Mode != mode: // an arm-ha before this command may not be in the status yet
		return waitingFor(fmt.Sprintf("HA is %s with the resource mode '%s'", disarm.State, disarm.Mode))
	case disarm.State == ha.Disarmed:
		return Progress{Lines: []string{"HA is disarmed"}, Done: true}
	}
	lines := []string{"HA is disarming"}
	for _, service := range s.ServiceList() {
		if service.Status.State.DefersDisarm() {
			lines = append(lines, fmt.Sprintf("%s: %s on %s, which has to end first", service.SID, service.State, service.Node))
		}
	}
	for _, node := range s.ManagedNodes() {
		if _, watchdog := s.LRMState(node); s.Online[node] && watchdog != snapshot.WatchdogReleased {
			lines = append(lines, fmt.Sprintf("node %s has not released its watchdog", node))
		}
	}
	for _, node := range s.Alarms.Contested {
		lines = append(lines, fmt.Sprintf("on %s %s", node, s.LRMs[node].Answer.Contest()))
	}
	return waitingFor(lines...)
}

// requestArm implements "crm-command arm-ha".
func requestArm(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	return queueAndWait(ctx, e, p, ha.Command{Kind: ha.CommandArm}, armProgress)
}

// armProgress is done when every online node with services to run has armed its watchdog again.
func armProgress(s *snapshot.Snapshot, sinceTaken time.Duration) Progress {
	switch {
	case s.IsDisarmed() && sinceTaken >= commandGrace:
		return Progress{Err: refusedError(s)}
	case s.IsDisarmed():
		return waitingFor("HA is still " + s.FencingState())
	}
	frozen := map[string]bool{}
	for _, service := range s.ServiceList() {
		if service.Status.State == ha.Freeze {
			frozen[service.Node] = true
		}
	}
	var lines []string
	for _, node := range s.ManagedNodes() {
		switch state, watchdog := s.LRMState(node); {
		case !s.Online[node]: // the master fences it if it has services
		case frozen[node]:
			lines = append(lines, fmt.Sprintf("the services of node %s are still frozen, its LRM: %s", node, state))
		case s.ActiveServices(node) > 0 && watchdog != snapshot.WatchdogActive:
			lines = append(lines, fmt.Sprintf("node %s has not armed its watchdog, its LRM: %s", node, state))
		}
	}
	if lines != nil {
		return waitingFor(lines...)
	}
	return Progress{Lines: []string{"HA is armed"}, Done: true}
}
