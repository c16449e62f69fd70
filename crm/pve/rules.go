package pve

import (
	"context"
	"fmt"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// lastLogged is the last text of a file whose problems were logged. They are logged again
// when the file has changed.
type lastLogged struct {
	known bool
	raw   string
}

func (l *lastLogged) isNew(raw []byte) bool {
	if l.known && l.raw == string(raw) {
		return false
	}
	l.known, l.raw = true, string(raw)
	return true
}

// Rules returns the affinity rules.
func (c *CRM) Rules() (*hacfg.Rules, error) {
	raw, err := c.Read(store.RulesFile)
	if err != nil {
		return nil, err
	}
	rules, problems := hacfg.ParseRules(store.RulesFile, raw)
	if c.rules.isNew(raw) {
		c.LogProblems(problems)
		for _, p := range rules.NotUnderstood() {
			c.Logf(ha.LevelWarning, "rule '%s' is not applied: %s", p.Section(), p.Cause())
		}
	}
	return rules, nil
}

// WriteRules replaces the affinity rules.
func (c *CRM) WriteRules(r *hacfg.Rules) error {
	text, err := r.Write()
	if err != nil {
		return err
	}
	return c.changeConfig(func(ctx context.Context) error {
		return c.Files.Write(ctx, store.RulesFile, text)
	})
}

// Groups returns the groups of a cluster that has not replaced them by rules.
func (c *CRM) Groups() (*hacfg.Groups, error) {
	raw, err := c.Read(store.GroupsFile)
	if err != nil {
		return nil, err
	}
	groups, problems := hacfg.ParseGroups(store.GroupsFile, raw)
	if c.groups.isNew(raw) {
		c.LogProblems(problems)
	}
	return groups, nil
}

// oldGroupsFile keeps what rules cannot express.
const oldGroupsFile = store.GroupsFile + ".old"

// DeleteGroups removes the groups. A file with comments or unknown lines is renamed
// instead.
func (c *CRM) DeleteGroups() error {
	return c.changeConfig(func(ctx context.Context) error {
		raw, err := c.Files.Read(ctx, store.GroupsFile)
		if err == nil {
			if groups, _ := hacfg.ParseGroups(store.GroupsFile, raw); groups.Source != "" {
				err = c.Files.Rename(ctx, store.GroupsFile, oldGroupsFile)
			} else {
				err = c.Files.Remove(ctx, store.GroupsFile)
			}
		}
		if err != nil {
			return fmt.Errorf("failed to remove group config: %w", err)
		}
		return nil
	})
}
