package simulator

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// withSettings returns a configuration as "service SID set KEY=VALUE..." changes it.
func withSettings(config ha.ServiceConfig, c Command) (ha.ServiceConfig, error) {
	values, err := parseSettings(c.Args)
	if err != nil {
		return config, err
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if err := setProperty(&config, key, values[key]); err != nil {
			return config, fmt.Errorf("%s: %w", key, err)
		}
	}
	return config, nil
}

// setProperty sets the group or an option. An empty value restores the default.
func setProperty(config *ha.ServiceConfig, key, value string) error {
	if key == "group" {
		config.Group = value
		return nil
	}
	option, found := hacfg.FindResourceOption(key)
	if !found {
		return errors.New("no such property of a service")
	}
	if option.IsBoolean() {
		if err := oneOf("value", value, "", "0", "1"); err != nil {
			return err
		}
	}
	number, err := parseWhole(value, option.Default)
	if err != nil {
		return err
	}
	option.Set(config, number)
	return nil
}

func (g *guest) set(cmd Command) error {
	config, err := withSettings(g.ServiceConfig, cmd)
	if err != nil {
		return err
	}
	g.ServiceConfig = config
	return nil
}

// failAlways means every try of an action.
const failAlways = "always"

// checkFail checks the words of "service SID fail ACTION TRIES|always". The action may be one of
// the faults of guests.
func checkFail(c Command) error {
	if err := c.wants([]string{"action", "tries"}, 0); err != nil {
		return err
	}
	if err := oneOf("action", c.Args[0], append([]string{"start", "stop", "migrate"}, guestFaults...)...); err != nil {
		return err
	}
	if c.Args[1] == failAlways {
		return nil
	}
	_, err := parseCount("tries", c.Args[1])
	return err
}

// fail makes the next tries of an action fail: a number of them, 0 for none, or all.
// checkFail has checked the words.
func (g *guest) fail(action, tries string) {
	n := -1
	if tries != failAlways {
		n, _ = parseCount("tries", tries)
	}
	failures := maps.Clone(g.failures)
	if failures == nil {
		failures = map[string]int{}
	}
	failures[action] = n
	if n == 0 {
		delete(failures, action)
	}
	g.failures = failures
}

// failsNow reports whether this try of an action must fail, and counts it.
func (g *guest) failsNow(action string) bool {
	n := g.failures[action]
	if n > 0 {
		g.fail(action, fmt.Sprint(n-1))
	}
	return n != 0
}
