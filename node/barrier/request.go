package barrier

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// request is one run of the barrier: a nonce, and what the other nodes have written since.
type request struct {
	until      ha.Epoch // when silent nodes have had the time to fence themselves
	complete   bool     // see [ha.Replies.Complete]
	nonce      string   // "" until it is written
	sent       ha.Epoch // when that was
	probed     ha.Epoch // when the probe was written; 0: not yet
	timedSince ha.Epoch // since when the wait for absent nodes needs no administrator

	answered       map[string]*ha.Answer
	stamps         map[string]writeStamps // of the other nodes, as they were last seen
	writes         map[string]int         // how often a node's stamps have changed
	continuedAlone map[string]bool        // nodes that have continued without this one and have not seen it return
	legacy         map[string]bool        // nodes whose LRM lists no guests
	lost           map[string][]string    // by node: [ha.Answer.Lost] without [ha.Answer.Down]

	ended        map[string]bool     // the other online nodes whose LRM has announced its end
	fenced       map[string]bool     // offline nodes: false once seen unfenced, and true if fenced after that
	off          map[string]bool     // nodes that are confirmed off
	statusWrites map[string]int      // how often the time in a node's LRM status has changed
	lastWrite    map[string]ha.Epoch // when a node's status was last seen to be newer than the request
}

// writeStamps has the timestamps that change whenever a daemon of a node writes.
type writeStamps struct{ lrm, lock, master ha.Epoch }

// requestFile is the content of [store.BarrierFile]: a line "NODE DAEMON NONCE" for each daemon.
type requestFile []byte

func (q requestFile) has(nonce string) bool {
	return nonce != "" && bytes.Contains(q, []byte(" "+nonce+"\n"))
}

// HasAsked reports whether the text of [store.BarrierFile] has a request of a daemon.
func HasAsked(text []byte, node, daemon string) bool {
	return strings.Contains("\n"+string(text), "\n"+node+" "+daemon+" ")
}

func (q requestFile) digest() string {
	if len(q) == 0 {
		return ""
	}
	sum := sha256.Sum256(q)
	return hex.EncodeToString(sum[:8])
}

// with returns the requests of the members, with a new one of a daemon in place of its last.
func (q requestFile) with(node, daemon, nonce string, members map[string]bool) requestFile {
	lines := []string{fmt.Sprintf("%s %s %s\n", node, daemon, nonce)}
	for line := range strings.Lines(string(q)) {
		f := strings.Fields(line)
		if len(f) != 3 {
			continue
		}
		replaced := f[0] == node && f[1] == daemon
		if _, member := members[f[0]]; member && !replaced {
			lines = append(lines, strings.Join(f, " ")+"\n")
		}
	}
	slices.Sort(lines)
	return requestFile(strings.Join(lines, ""))
}

// collectAnswers writes the request unless it is in the file already, and records the answers. It
// returns false if the answers cannot be used at the moment.
//
// The request disappears if another daemon has overwritten the file concurrently, or if a join has
// replaced the local replica. Earlier answers say nothing about the new files, so they are
// discarded.
func (b *Barrier) collectAnswers(v view) bool {
	req := &b.request
	q, err := b.env.Read(store.BarrierFile)
	if err != nil {
		return false
	}
	if !requestFile(q).has(req.nonce) {
		nonce := b.env.NewWord()
		q = requestFile(q).with(b.node, b.daemon, nonce, v.online)
		*req = request{until: req.until}
		if b.env.Write(store.BarrierFile, q) != nil {
			return false
		}
		req.nonce = nonce
		req.sent = b.env.Monotonic()
		req.answered = map[string]*ha.Answer{}
		req.stamps = map[string]writeStamps{}
		req.writes = map[string]int{}
		req.continuedAlone = map[string]bool{}
		req.legacy = map[string]bool{}
		req.lost = map[string][]string{}
		req.fenced = map[string]bool{}
		req.ended = map[string]bool{}
		req.off = map[string]bool{}
		req.statusWrites = map[string]int{}
		req.lastWrite = map[string]ha.Epoch{}
	}
	master, err := b.env.ReadManagerStatus()
	if err != nil {
		master = &ha.ManagerStatus{} // the LRMs' writes can still be observed
	}
	for _, node := range slices.Sorted(maps.Keys(v.online)) {
		if v.online[node] {
			b.observeNode(node, requestFile(q).digest(), master)
		} else {
			req.noteFencing(node, master)
		}
	}
	q, err = b.env.Read(store.BarrierFile)
	return err == nil && requestFile(q).has(req.nonce)
}

// observeNode records a node's answer or, if it has not answered, whether it has written anything.
func (b *Barrier) observeNode(node, echo string, master *ha.ManagerStatus) {
	req := &b.request
	status, err := b.env.ReadLRMStatus(node)
	if err != nil {
		return
	}
	req.continuedAlone[node] = slices.Contains(status.Answer.Left, b.node)
	req.legacy[node] = !status.ListsGuests()
	req.lost[node] = slices.DeleteFunc(slices.Clone(status.Answer.Lost), func(lost string) bool { return slices.Contains(status.Answer.Down, lost) })
	last, known := req.stamps[node]
	rewritten := known && last.lrm != status.Timestamp
	if status.Answer.Echo == echo && !req.continuedAlone[node] {
		rewritten = rewritten || req.answered[node] == nil
		req.answered[node] = &status.Answer
		b.relisted[node] = true
	}
	now := writeStamps{lrm: status.Timestamp, master: last.master}
	if node == b.node {
		b.observeLocalMaster(master)
		return
	}
	delete(req.ended, node)
	if hasEnded(status) {
		req.ended[node] = true
	}
	if req.answered[node] != nil {
		if rewritten {
			req.lastWrite[node] = b.env.Monotonic()
		}
		req.stamps[node] = now
		return
	}
	if now.lock, err = b.env.AgentLockStamp(node); err != nil {
		return
	}
	if master.MasterNode == node {
		now.master = master.Timestamp
	}
	if known && now != last {
		req.writes[node]++
	}
	req.stamps[node] = now
	if req.legacy[node] {
		b.observeLegacyLRM(node, status, rewritten)
	}
}

// observeLocalMaster counts the status writes of a master on this node. A pve-ha-go master writes
// only while its replica is current, and it uses the same replica. Its first write may have been in
// flight at the time of the request, so only the second is evidence.
func (b *Barrier) observeLocalMaster(master *ha.ManagerStatus) {
	req := &b.request
	last, known := req.stamps[b.node]
	rewritten := known && last.master != master.Timestamp
	if rewritten && master.MasterNode == b.node && master.TracksProtection() {
		req.writes[b.node]++
	}
	req.stamps[b.node] = writeStamps{master: master.Timestamp}
}

// hasEnded reports whether an LRM has announced that it exits. It starts no guest after that.
func hasEnded(status *ha.LRMStatus) bool {
	return status.Mode == ha.ModeRestart || status.Mode == ha.ModeShutdown || status.Farewell != ""
}

// observeLegacyLRM determines whether the status of an LRM without barrier support is newer than
// the request. Its first write may conclude a round that began earlier, so it takes two. The Perl
// LRM starts guests as soon as it has its lock, but reports that it is active only at the end of
// that round.
func (b *Barrier) observeLegacyLRM(node string, status *ha.LRMStatus, rewritten bool) {
	req := &b.request
	if rewritten {
		req.statusWrites[node]++
	}
	switch {
	case status.State == ha.LRMWaitForAgentLock && req.stamps[node].lock >= status.Timestamp:
		delete(req.lastWrite, node)
	case rewritten && req.statusWrites[node] >= 2:
		req.lastWrite[node] = b.env.Monotonic()
	}
}

// EnsureFresh reports whether an LRM has written this status since the last join, so that it cannot
// be the result of a rollback. It writes a request if necessary.
func (b *Barrier) EnsureFresh(node string, status *ha.LRMStatus) bool {
	v, quorate := b.refresh()
	if !quorate || v.alwaysConsistent() {
		return quorate
	}
	return b.pollUnless(b.collectAnswers(v) && b.request.answered[node] != nil && b.request.answered[node].Equal(status.Answer))
}
