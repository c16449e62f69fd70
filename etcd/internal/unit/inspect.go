package unit

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
)

// Report is what systemd says about a unit on this machine.
type Report struct {
	Name   string // the canonical name, even if an alias was queried
	Exists bool
	Active bool
	Runs   bool // some part of the unit may be running or about to start
	// Refusal explains why the unit would not be started on this machine and how to fix that. It
	// begins with the queried name, and is "" if the unit can be started.
	Refusal string
}

// Inspect queries systemd about a unit, which requires root. isService reports which other units
// are HA services; nil means that none are.
func Inspect(ctx context.Context, name string, isService func(unit string) bool) (Report, error) {
	return Config{}.Inspect(ctx, name, isService)
}

// Inspect is [Inspect] for the systemd at c.Socket.
func (c Config) Inspect(ctx context.Context, name string, isService func(unit string) bool) (Report, error) {
	if err := CheckName(name); err != nil {
		return Report{}, err
	}
	if isService == nil {
		isService = func(string) bool { return false }
	}
	b := newBus(&c, func(string) {})
	defer b.close()
	s, err := b.state(ctx, name, isService)
	if err != nil {
		return Report{}, err
	}
	refusal, err := b.refusal(ctx, name, s[0], isService)
	return Report{Name: s[0].id, Exists: s[0].load != "not-found", Active: s.up(), Runs: s.runs(), Refusal: refusal}, err
}

// refusal returns [Report.Refusal].
func (b *bus) refusal(ctx context.Context, name string, p properties, isService func(string) bool) (string, error) {
	if err := CheckName(name); err != nil {
		return err.Error(), nil //nolint:nilerr // it is the answer
	}
	switch {
	case p.load == "not-found":
		return name + " does not exist: install it on every node that may run it", nil
	case p.load == "masked":
		return fmt.Sprintf("%s is masked: run 'systemctl unmask %s'", name, word(name)), nil
	case p.load != "loaded":
		return fmt.Sprintf("%s cannot be loaded (%s): see 'systemctl status %s'", name, p.load, word(name)), nil
	case p.id != name:
		return fmt.Sprintf("%s is an alias: add %s instead", name, sidOf(p.id)), nil
	case !p.byHand:
		return name + " has RefuseManualStart= or RefuseManualStop=: remove that", nil
	case p.fileState == "enabled-runtime":
		return name + " is enabled at run time: " + runtimeAdvice(name), nil
	case p.enabled():
		return fmt.Sprintf("%s is enabled at boot: run 'systemctl disable %s'", name, word(name)), nil
	}
	for _, wanted := range p.wants {
		if path.Ext(name) == ".target" && path.Ext(wanted) != ".target" && !slices.Contains(p.parts, wanted) && !isService(wanted) {
			return fmt.Sprintf("%s starts %s and would not stop it: give that PartOf=%s", name, wanted, name), nil
		}
	}
	search := causes{b, isService, map[string]cause{name: {byService: true}}}
	for _, puller := range p.startedBy {
		c, err := search.of(ctx, puller)
		switch {
		case err != nil:
			return "", err
		case c.unit == "":
			continue
		case c.enabled:
			return fmt.Sprintf("%s is started by %s, which is enabled at boot: run 'systemctl disable --now %s'", name, c.unit, word(c.unit)), nil
		case path.Ext(name) == ".mount" && path.Ext(puller) == ".target":
			return fmt.Sprintf("%s is mounted at boot by %s: give it the option noauto in /etc/fstab and run 'systemctl daemon-reload'", name, puller), nil
		}
		return fmt.Sprintf("%s is started by %s, which runs and is no HA service: see 'systemctl list-dependencies --reverse %s'", name, c.unit, word(name)), nil
	}
	return "", nil
}

var postgresql = regexp.MustCompile(`^postgresql@([0-9.]+)-(.+)\.service$`)

// runtimeAdvice explains how to disable a unit that is enabled below /run. Such a unit was usually
// enabled by a generator, which systemctl cannot undo.
func runtimeAdvice(name string) string {
	if m := postgresql.FindStringSubmatch(name); m != nil {
		return fmt.Sprintf("run 'echo manual >/etc/postgresql/%s/%s/start.conf; systemctl daemon-reload'", m[1], m[2])
	}
	return fmt.Sprintf("run 'systemctl disable --runtime %s'. If it has a link in /run/systemd/generator, change what that generator reads", word(name))
}

// cause is why systemd would start a unit.
type cause struct {
	unit      string // a unit that is enabled or runs outside the cluster's control; "" for none
	enabled   bool
	byService bool // a service of the cluster starts it
}

// causes searches the reverse dependencies of a unit for anything that would start it.
type causes struct {
	bus       *bus
	isService func(string) bool
	seen      map[string]cause
}

func (s causes) of(ctx context.Context, name string) (cause, error) {
	if c, seen := s.seen[name]; seen {
		return c, nil
	}
	if s.isService(name) {
		return cause{byService: true}, nil
	}
	s.seen[name] = cause{} // dependencies may form a cycle
	p, err := s.bus.properties(ctx, name)
	if err != nil || p.enabled() {
		return cause{unit: name, enabled: true}, err
	}
	var c cause
	for _, puller := range p.startedBy {
		above, err := s.of(ctx, puller)
		if err != nil {
			return cause{}, err
		}
		if above.unit != "" {
			c = above
			break
		}
		c.byService = c.byService || above.byService
	}
	if p.runs() && !c.byService && (!c.enabled || path.Ext(name) == ".target" && path.Ext(c.unit) == ".target") {
		c = cause{unit: name}
	}
	s.seen[name] = c
	return c, nil
}
