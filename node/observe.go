package node

import (
	"slices"
	"strconv"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/witness"
	"pveha/pmxcfsio"
)

// observer returns a function that tells the witness about a batch of changes. It runs in the goroutine
// of the watch after the daemon was woken, and reads nothing for a status that was only written
// again: woken says whether the batch had any news for the daemon.
func (n *Node) observer() func(batch []pmxcfsio.Event, woken bool) {
	if n.witness == nil || !n.seesFiles {
		return func([]pmxcfsio.Event, bool) {}
	}
	o := &observer{Node: n}
	o.see([]pmxcfsio.Event{{Change: pmxcfsio.MountBack}}, true)
	return o.see
}

// observer reads for the witness. It skips a file that cannot be read, which the rounds log.
type observer struct {
	*Node
	nodes []string
}

func (o *observer) see(batch []pmxcfsio.Event, woken bool) {
	has := func(change pmxcfsio.Change, file string) bool {
		return slices.Contains(batch, pmxcfsio.Event{Change: change, File: file})
	}
	all, news := has(pmxcfsio.MountBack, "") || has(pmxcfsio.QuorumChanged, ""), false
	if all || has(pmxcfsio.MembersChanged, "") || has(pmxcfsio.MountLost, "") || o.witness.Behind() {
		members, err := o.Files.Members(o.ctx)
		if o.ctx.Err() != nil {
			return // the daemon ends
		}
		if news = o.witness.View(viewOf(members, err)); err != nil {
			return
		}
		o.nodes = o.nodes[:0]
		for name := range members.Nodes {
			o.nodes = append(o.nodes, name)
		}
		slices.Sort(o.nodes)
	}
	all = all || o.witness.Behind()
	for _, name := range witness.Files {
		if !all && !has(pmxcfsio.FileChanged, name) {
			continue
		}
		if raw, err := o.Read(name); err == nil {
			o.witness.File(name, raw)
		}
	}
	if all || woken && has(pmxcfsio.FileChanged, pmxcfsio.ManagerStatusFile) {
		news = o.seeStatus() || news
	}
	if news || has(pmxcfsio.GuestsChanged, "") {
		o.seeGuests()
	}
	if news {
		o.seeLRMs()
	}
}

func (o *observer) seeStatus() (changed bool) {
	raw, err := o.readStatus(pmxcfsio.ManagerStatusFile)
	status := &ha.ManagerStatus{}
	if err == nil && raw != nil {
		status, err = o.managerStatus.parsed(raw, parseManagerStatus) // the round needs the same
	}
	return err == nil && o.witness.Status(status)
}

func (o *observer) seeGuests() {
	if guests, err := o.Files.Guests(o.ctx); err == nil {
		o.witness.Guests(func(vmid string) string {
			id, _ := strconv.ParseUint(vmid, 10, 32) // no guest has the 0 of an error
			return guests.ByID[uint32(id)].Node
		})
	}
}

// seeLRMs reads the status of each LRM. pmxcfs does not count their changes, and to poll them would cost
// time while nothing happens. So a new mode is seen when the master acts on it.
func (o *observer) seeLRMs() {
	for _, node := range o.nodes {
		if raw, err := o.Read(pmxcfsio.LRMStatusFile(node)); err == nil {
			o.witness.LRM(node, raw)
		}
	}
}

// viewOf returns an answer about the members as the history has it.
func viewOf(members pmxcfsio.Members, err error) history.View {
	if err != nil {
		return history.View{}
	}
	v := history.View{Files: true, Quorate: members.Quorate(), Nodes: make(map[string]history.Member, len(members.Nodes))}
	for name, m := range members.Nodes {
		v.Nodes[name] = history.Member{Online: m.Online, Address: m.IP}
	}
	return v
}
