package crmcommand

import (
	"context"
	"fmt"

	"pveha/hactl/clusterstate"
	"pveha/hactl/cmdline"
	"pveha/hactl/config"
	"pveha/hactl/subcmd"
	"pveha/hactl/wait"
	"pveha/internal/ha"
	"pveha/internal/release"
)

// serviceForCommand returns the service of a call, and checks that the CRM accepts
// a command for it.
func serviceForCommand(ctx context.Context, e *subcmd.Edit, p cmdline.Params) (ha.SID, error) {
	id, err := e.ServiceID(ctx, p.Get("sid"))
	if err != nil {
		return "", err
	}
	managed, err := config.CheckServiceState(ctx, e.Query, id.SID, "")
	if err == nil && !managed {
		err = fmt.Errorf("resource '%s' is not HA managed", id.SID)
	}
	return id.SID, err
}

// stop is the command "crm-command stop".
func stop(ctx context.Context, e *subcmd.Edit, p cmdline.Params) error {
	sid, err := serviceForCommand(ctx, e, p)
	if err != nil {
		return err
	}
	return e.Queue(ctx, ha.Command{Kind: ha.CommandStop, SID: sid, Timeout: p.Get("timeout")})
}

// disarm is the command "crm-command disarm-ha".
func disarm(ctx context.Context, e *subcmd.Edit, p cmdline.Params) error {
	if err := e.RequireFeature(ctx, release.Disarm); err != nil {
		return fmt.Errorf("cannot disarm: %w", err)
	}
	return e.Queue(ctx, ha.Command{Kind: ha.CommandDisarm, Mode: ha.DisarmMode(p.Get("resource-mode"))})
}

// arm is the command "crm-command arm-ha".
func arm(ctx context.Context, e *subcmd.Edit, _ cmdline.Params) error {
	return e.Queue(ctx, ha.Command{Kind: ha.CommandArm})
}

// stillQueued returns the lines about a command that the CRM has not read yet, or nil.
func stillQueued(ctx context.Context, q *subcmd.Query, s *clusterstate.State, command ha.Command) []string {
	if !wait.Pending(ctx, q, command) {
		return nil
	}
	if reason := s.NoManager(); reason != "" {
		return []string{wait.NotTaken, reason}
	}
	return []string{wait.NotTaken}
}
