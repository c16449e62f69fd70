package drain_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/hactl/ceph"
	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// The store, as a process of the stand-in sees it.

func (p *process) Answers(context.Context) error       { return nil }
func (p *process) Mkdir(context.Context, string) error { return nil }
func (p *process) NodeLock(string) store.Lock          { return nodeLock{p: p} }
func (p *process) Under(string) store.Store            { return p }

func (p *process) Domain(ctx context.Context, _ string, _ func(string), body func(context.Context) error) error {
	return body(ctx)
}

func (p *process) Read(_ context.Context, name string) (data []byte, err error) {
	failure := p.call(func() {
		text, exists := p.c.files[name]
		for sid, g := range p.c.guests {
			if name == store.GuestFile(g.node, typeOf(sid), idOf(sid)) {
				text, exists = g.config, true
			}
		}
		if data = []byte(text); !exists {
			data, err = nil, store.ErrAbsent
		}
	})
	return data, cmp.Or(failure, err)
}

func (p *process) Exists(ctx context.Context, name string) (bool, error) {
	_, err := p.Read(ctx, name)
	return err == nil, nil
}

func typeOf(sid ha.SID) store.GuestType {
	return map[string]store.GuestType{"vm": store.GuestQemu, "ct": store.GuestLXC}[sid.Type()]
}

func idOf(sid ha.SID) uint32 {
	id, _ := strconv.ParseUint(sid.Name(), 10, 32)
	return uint32(id)
}

// change makes a call that needs quorum.
func (p *process) change(action func()) (err error) {
	failure := p.call(func() {
		if err = store.ErrNoQuorum; p.c.quorate() {
			err = nil
			action()
		}
	})
	return cmp.Or(failure, err)
}

func (c *cluster) quorate() bool {
	online := 0
	for _, n := range c.nodes {
		if n.online {
			online++
		}
	}
	return 2*online > len(c.nodes)
}

func (p *process) Write(_ context.Context, name string, data []byte) error {
	return p.change(func() {
		p.c.files[name] = string(data)
		if name != store.DrainFile || !p.isDriver {
			return
		}
		p.c.writes++
		if run, err := record.Parse(name, data); err != nil {
			p.c.t.Error(err)
		} else if p.c.afterWrite != nil {
			p.c.afterWrite(p.c.writes, run, p)
		}
	})
}

func (p *process) Remove(_ context.Context, name string) error {
	return p.change(func() { delete(p.c.files, name) })
}

type nodeLock struct {
	store.Lock
	p *process
}

func (l nodeLock) Take(context.Context) error         { return l.p.change(func() {}) }
func (nodeLock) Release(context.Context) error        { return nil }
func (nodeLock) Stamp(context.Context) (int64, error) { return 0, nil }

func (p *process) Quorate(ctx context.Context) (bool, error) {
	members, err := p.Members(ctx)
	return members.Quorate(), err
}

func (p *process) Members(context.Context) (members store.Members, err error) {
	err = p.call(func() {
		if p.isDriver && p.c.beforeMembers != nil {
			p.c.beforeMembers()
		}
		members = store.Members{Node: p.node, Cluster: &store.Cluster{Nodes: len(p.c.nodes), Quorate: p.c.quorate()}, Nodes: map[string]store.Member{}}
		for name, n := range p.c.nodes {
			members.Nodes[name] = store.Member{Online: n.online}
		}
	})
	return members, err
}

func (p *process) Versions(context.Context) (store.Versions, error) { return store.Versions{}, nil }

func (p *process) Guests(context.Context) (guests store.Guests, err error) {
	guests.ByID = map[uint32]store.Guest{}
	err = p.call(func() {
		for sid, g := range p.c.guests {
			guests.ByID[idOf(sid)] = store.Guest{Node: g.node, Type: typeOf(sid)}
		}
	})
	return guests, err
}

func (p *process) KV(ctx context.Context, name, key string) ([]byte, error) {
	return p.Read(ctx, "kv/"+name+"/"+key)
}

func (p *process) GuestProperties(context.Context, []string) (map[uint32]map[string]string, error) {
	return map[uint32]map[string]string{}, nil
}

func (p *process) Usage(context.Context) (map[string]store.UsageRow, error) {
	rows, now := map[string]store.UsageRow{}, fmt.Sprint(time.Now().Unix())
	err := p.call(func() {
		for name := range p.c.nodes {
			rows["pve-node-9.0/"+name] = store.UsageRow{"100", "", now}
			for _, storage := range storages {
				rows["pve-storage-9.0/"+name+"/"+storage] = store.UsageRow{now, "100", "1"}
			}
		}
		for sid, g := range p.c.guests {
			rows["pve-vm-9.0/"+sid.Name()] = store.UsageRow{"100", "name", map[bool]string{true: "running", false: "stopped"}[g.running], "0", now}
		}
	})
	return rows, err
}

var storages = []string{"shared", "thin", "tank", "nas", "local"}

// cephState is a Ceph with the OSD n on each node n.
type cephState struct {
	flagged []int
	refusal string
	silent  bool
	hangs   bool   // until the call's limit, as the real client does without a quorum of the monitors
	down    string // the node whose OSD is down
}

type cephClient struct{ p *process }

func (c cephClient) ask(action func(state *cephState)) (err error) {
	failure := c.p.call(func() {
		if err = errors.New("ceph has not answered"); !c.p.c.ceph.silent {
			err = nil
			action(&c.p.c.ceph)
		}
	})
	return cmp.Or(failure, err)
}

func (c cephClient) MayStop(ctx context.Context, name string) (verdict ceph.Verdict, err error) {
	if c.p.c.ceph.hangs {
		return verdict, cmp.Or(sleep(ctx, 30*time.Second), errors.New("ceph has not answered"))
	}
	if verdict.Daemons, err = c.Running(ctx, name); err != nil {
		return verdict, err
	}
	err = c.ask(func(state *cephState) {
		if state.refusal != "" {
			verdict.Refusals = []string{state.refusal}
		}
	})
	return verdict, err
}

// Losses serves doctor, and finds no impact. Its tests are in hactl/ceph and hactl/whatif.
func (cephClient) Losses(_ context.Context, _ map[string]ceph.Storage, losses [][]string) []map[string]ceph.Impact {
	return make([]map[string]ceph.Impact, len(losses))
}

func (c cephClient) Running(_ context.Context, name string) (daemons ceph.Daemons, err error) {
	err = c.ask(func(state *cephState) {
		if id, _ := strconv.Atoi(strings.TrimPrefix(name, "node")); state.down != name {
			daemons.OSDs = []int{id}
		}
	})
	return daemons, err
}

func (c cephClient) WithoutNoout(_ context.Context, osds []int) (without []int, err error) {
	err = c.ask(func(state *cephState) {
		without = slices.DeleteFunc(slices.Clone(osds), func(id int) bool { return slices.Contains(state.flagged, id) })
	})
	return without, err
}

func (c cephClient) SetNoout(_ context.Context, osds []int) error {
	return c.ask(func(state *cephState) { state.flagged = append(state.flagged, osds...) })
}

func (c cephClient) ClearNoout(_ context.Context, osds []int) error {
	return c.ask(func(state *cephState) {
		state.flagged = slices.DeleteFunc(state.flagged, func(id int) bool { return slices.Contains(osds, id) })
	})
}

func (c *cluster) addCeph() { c.do(func() { c.files["ceph.conf"] = "[global]\n" }) }
