package barrier

import (
	"encoding/json"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/barrier/seal"
)

// inputs is all that the rules may look at. The rules do no I/O, and do not change their inputs.
type inputs struct {
	membership
	files
	request *request
	reports *reports
}

// files is one reading of the local replica.
type files struct {
	requests      requestFile
	master        *ha.ManagerStatus        // empty if it is damaged
	statuses      map[string]*ha.LRMStatus // of all nodes; empty if it is missing or damaged
	damaged       map[string]bool          // the nodes whose status is damaged
	locks         map[string]ha.Epoch      // when the online nodes that have not answered refreshed their agent lock
	confirmations map[string]confirmation  // of the offline nodes
	startAlone    bool                     // the fence option; read only if the offline nodes can have quorum
}

// readView returns the view, or false if this node has no quorum or that is unknown.
func (b *Barrier) readView() (view, bool) {
	members, err := b.env.ClusterMembers()
	if err != nil || !members.Quorate() {
		return view{}, false
	}
	corosync, err := b.env.Corosync()
	if err != nil {
		return view{}, false
	}
	v := view{local: b.node, now: b.env.Monotonic(), version: members.Version, corosync: corosync}
	v.memberless = members.IsIncomplete()
	v.online = map[string]bool{b.node: true}
	for node, m := range members.Nodes {
		v.online[node] = m.Online || node == b.node
	}
	return v, true
}

// readFiles reads the requests first, so that no other file is older than they are.
func (b *Barrier) readFiles(v view) (files, error) {
	requests, err := b.env.Read(store.BarrierFile)
	if err != nil {
		return files{}, err
	}
	master, err := b.env.ReadManagerStatus()
	if ha.OfOneFile(err) {
		master = &ha.ManagerStatus{}
	} else if err != nil {
		return files{}, err
	}
	f := files{
		requests:      requests,
		master:        master,
		statuses:      map[string]*ha.LRMStatus{},
		damaged:       map[string]bool{},
		locks:         map[string]ha.Epoch{},
		confirmations: map[string]confirmation{},
	}
	echo := f.requests.digest()
	for _, node := range v.all() {
		status, damaged, err := b.readStatus(node)
		if err != nil {
			return files{}, err
		}
		f.statuses[node] = status
		f.damaged[node] = damaged
		switch {
		case v.isOffline(node):
			c := b.readConfirmation(node)
			if c.Confirmation == b.withdrawn[node] { // the write that withdraws it has failed or was rolled back
				c.Fingerprint = ""
			}
			f.confirmations[node] = c
		case node != v.local && !answers(status, echo, v.local):
			if stamp, err := b.env.AgentLockStamp(node); err == nil {
				f.locks[node] = stamp
			}
		}
	}
	if v.canHaveQuorum(v.isOffline) {
		text, _ := b.env.Read(store.FenceOptionsFile) // without it the defaults apply
		options, _ := hacfg.ParseFenceOptions(store.FenceOptionsFile, text)
		f.startAlone = options.StartAlone
	}
	return f, nil
}

// readStatus reads the status of an LRM. One that is damaged is returned as empty.
func (b *Barrier) readStatus(node string) (status *ha.LRMStatus, damaged bool, err error) {
	status, err = b.env.ReadLRMStatus(node)
	if ha.OfOneFile(err) {
		return &ha.LRMStatus{}, true, nil
	}
	return status, false, err
}

// readConfirmation returns the zero value if there is none, or it cannot be read.
func (b *Barrier) readConfirmation(node string) confirmation {
	var c confirmation
	text, err := b.env.Read(store.ConfirmedFile(node))
	if err != nil || json.Unmarshal(text, &c) != nil {
		return confirmation{}
	}
	return c
}

// readOwnAbsence reads what this node knows about its own absence. Whatever cannot be read is no evidence.
func (b *Barrier) readOwnAbsence(v view) ownAbsence {
	c := ownAbsence{boot: b.boot}
	if b.members.online != nil {
		c.unobserved = v.now.Sub(b.members.now)
	}
	if !v.alwaysConsistent() {
		saved, _ := b.env.LoadLocal(survivorFile)
		cleanBoot, _ := b.env.LoadLocal(seal.CleanBootFile)
		c.savedFingerprint = string(saved)
		c.sealed = cleanBoot != nil && string(cleanBoot) == b.boot
		c.lockRefreshed, _ = b.env.AgentLockStamp(b.node)
	}
	c.wall = b.env.Now()
	return c
}

func (b *Barrier) inputsWith(f files) inputs {
	return inputs{membership: b.members, files: f, request: &b.request, reports: &b.exchange.reports}
}

// collectAnswers writes the request unless it is in the file already, reads the files, and records the answers. It
// returns false if the answers cannot be used at the moment.
//
// The request disappears if another daemon has overwritten the file concurrently, or if a join has replaced the local
// replica. Earlier answers say nothing about the new files, so they are discarded.
func (b *Barrier) collectAnswers() (inputs, bool) {
	requests, err := b.env.Read(store.BarrierFile)
	if err != nil {
		return inputs{}, false
	}
	if !requestFile(requests).has(b.request.nonce) && !b.writeRequest(requests) {
		return inputs{}, false
	}
	f, err := b.readFiles(b.members.view)
	if err != nil {
		return inputs{}, false
	}
	requests, err = b.env.Read(store.BarrierFile)
	if err != nil || !f.requests.has(b.request.nonce) || !requestFile(requests).has(b.request.nonce) {
		return inputs{}, false
	}
	b.request.observe(b.members.view, f)
	b.lists.noteAnswers(&b.request)
	return b.inputsWith(f), true
}

func (b *Barrier) writeRequest(requests requestFile) bool {
	b.request = request{until: b.request.until}
	nonce := b.env.NewWord()
	if b.env.Write(store.BarrierFile, requests.with(b.node, b.daemon, nonce, b.members.online)) != nil {
		return false
	}
	b.request.begin(nonce, b.env.Monotonic())
	return true
}

// writeProbe writes the requests once more if the probe is due. See [inputs.stayedAfterProbe].
func (b *Barrier) writeProbe() {
	began := b.env.Monotonic()
	if !b.request.needsProbe(began) {
		return
	}
	requests, err := b.env.Read(store.BarrierFile)
	if err != nil || !requestFile(requests).has(b.request.nonce) {
		return
	}
	err = b.env.Write(store.BarrierFile, requests)
	if now := b.env.Monotonic(); err == nil && now.Sub(began) <= 1 {
		b.request.probed = now
	}
}
