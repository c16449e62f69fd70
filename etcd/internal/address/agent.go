package address

import (
	"context"
	"errors"
	"fmt"

	"pveha/etcd/internal/owner"
	"pveha/internal/ha"
	"pveha/lrm/action"
)

// Agent executes one command of the master for an address.
type Agent struct {
	Config
	Command action.Command
}

var _ action.Agent = Agent{}

// Handles implements [action.Agent].
func (Agent) Handles(kind string) bool { return kind == ha.AddressType }

// Look implements [action.Agent].
func (g Agent) Look(sid ha.SID) (ha.Guest, error) {
	links, err := g.Network.Links()
	if err != nil {
		return ha.Guest{}, err
	}
	a, bad := Parse(sid.Name())
	found := ha.Guest{Runs: bad == nil && links.Has(a), Here: true}
	if g.Command.State != ha.RequestStop && g.Command.State != ha.Stopped { // a stop needs no owner, and no quorum
		found.Here, err = g.Owns(context.Background(), sid.Name())
	}
	return found, err
}

// Start implements [action.Agent].
func (g Agent) Start(sid ha.SID, _ bool) error {
	ctx := context.Background()
	a, err := Parse(sid.Name())
	if err != nil {
		return err
	}
	links, err := g.Network.Links()
	if err != nil {
		return owner.NoResult(err)
	}
	// An interface that is down gets the address too. Failed starts would end in the state error if the link is down
	// on all nodes. If it is not, the master moves the address.
	link, _ := links.Place(Address{a.Prefix, ReadInterfaces(g.InterfacesFile).interfaceOf(links, a)})
	if link.Index == 0 {
		_, refusal := links.Place(a)
		return fmt.Errorf("refusing to start %s on node '%s' - %s", sid, g.Name, refusal)
	}
	release, err := g.Exclude(ctx, sid.Name())
	if err != nil {
		return err
	}
	defer release()
	if err := g.Give(ctx, sid.Name(), g.Name); err != nil {
		return owner.NoResult(fmt.Errorf("%s is not started without confirmation that this node owns it - %w", sid, err))
	}
	if err := g.Network.Add(link, a.Prefix); err != nil {
		return fmt.Errorf("cannot add %s to %s: %w", a.Prefix, link.Name, err)
	}
	return g.Network.Announce(link, a.Addr()) // the address stays even if this fails
}

// Shutdown implements [action.Agent].
func (g Agent) Shutdown(sid ha.SID, _ string) error {
	a, err := Parse(sid.Name())
	if err != nil {
		return err
	}
	return g.remove(a)
}

// Stopped returns nil if no interface has an address, so that another node may add it. It needs neither the store nor quorum.
func (g Agent) Stopped(sid ha.SID) error {
	found, err := Agent{g.Config, action.OwnStop(sid)}.Look(sid)
	if found.Runs {
		return fmt.Errorf("an interface still has %s", sid.Name())
	}
	return err
}

// Halt implements [action.Agent].
func (g Agent) Halt(sid ha.SID) error { return g.Shutdown(sid, "") }

// CheckTarget implements [action.Agent].
func (g Agent) CheckTarget(sid ha.SID, target string, _ bool) error {
	if refusal := g.Refusal(context.Background(), sid, target); refusal != "" {
		return fmt.Errorf("on node '%s', %s", target, refusal)
	}
	return nil
}

// Migrate implements [action.Agent]. It removes the address, and the LRM of the target adds it.
func (g Agent) Migrate(sid ha.SID, target string, _ bool, _ ha.MigrateOptions) (moved bool, err error) {
	g.Log(ha.Entry{Level: ha.LevelInfo, SID: sid, Text: fmt.Sprintf("stopping service %s to move it to node '%s'", sid, target)})
	if err := g.Halt(sid); err != nil {
		return false, err
	}
	return g.HandOver(context.Background(), sid.Name(), target)
}

// Life implements [action.Agent].
func (Agent) Life(ha.SID) (life, task string, err error) {
	return "", "", errors.New("an address has no inside that a health policy could check")
}
