package commands

import (
	"context"
	"fmt"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
)

// movedArg returns the argument that names a resource, or a rule that keeps resources together.
func movedArg() cmdline.Option {
	arg := cli.SIDArg(cli.CompleteSID)
	arg.Check = func(text string) error {
		if cli.CheckConfigID(text) == nil {
			return nil
		}
		return cli.CheckSIDOrVMID(text)
	}
	return arg
}

// serviceToMove resolves that argument. For a rule it returns one resource, which the others follow. A name
// that is neither gets the same error as from the Perl command.
func serviceToMove(ctx context.Context, e *cli.Edit, text, target string) (ha.SID, error) {
	invalid := cli.CheckSIDOrVMID(text)
	if invalid == nil {
		return serviceForCommand(ctx, e, text)
	}
	rules, sids, err := togetherRule(ctx, e.Quietly(), text)
	if err != nil {
		problems := map[string]string{"sid": "invalid format - " + invalid.Error() + "\n"}
		return "", &cmdline.UsageError{Text: "Parameter verification failed.", Problems: problems}
	}
	if rule := rules.ByID[text]; rule.Disable != nil || rule.NotUnderstood() != nil {
		return "", fmt.Errorf("rule '%s' is disabled or not understood, so its resources would not move together", text)
	}
	manager, err := e.ManagerStatus(ctx)
	if err != nil {
		return "", err
	}
	var chosen ha.SID
	for _, sid := range sids {
		// The master drops the command for a service that is on the target already.
		if s := manager.ServiceStatus[sid]; s != nil && (chosen == "" || s.Node != target) {
			chosen = sid
		}
	}
	if chosen == "" {
		return "", fmt.Errorf("no resource of rule '%s' is managed at the moment: see 'ha-manager status'", text)
	}
	return serviceForCommand(ctx, e, string(chosen))
}
