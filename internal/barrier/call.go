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
	"pveha/pmxcfsio"
)

// call is one question, and what has been heard since.
type call struct {
	until      ha.Epoch // when silent nodes have had the time to die, since it became necessary
	complete   bool     // see [ha.Replies.Complete]
	word       string   // "" until it is written
	asked      ha.Epoch // when that was
	probed     ha.Epoch // when the probe was written; 0: not yet
	timedSince ha.Epoch // since when the wait for absent nodes needs no administrator

	answered map[string]*ha.Answer
	signs    map[string]sign     // of the other nodes, as they were last seen
	writes   map[string]int      // how often a sign has changed
	shunned  map[string]bool     // nodes whose status says that this one has not been back
	listless map[string]bool     // nodes whose LRM lists no guests
	lost     map[string][]string // by node: [ha.Answer.Lost]

	ended        map[string]bool     // the other online nodes whose LRM has announced its end
	fenced       map[string]bool     // offline nodes: false once seen unfenced, and true if fenced after that
	off          map[string]bool     // nodes that are confirmed off
	statusWrites map[string]int      // how often the time in a node's LRM status has changed
	lastWrite    map[string]ha.Epoch // when a node's status was last seen to be newer than the question
}

// sign changes whenever a daemon of a node writes.
type sign struct{ lrm, lock, master ha.Epoch }

// questions is the content of [pmxcfsio.RollCallFile]: a line "NODE DAEMON WORD" for each daemon.
type questions []byte

func (q questions) has(word string) bool {
	return word != "" && bytes.Contains(q, []byte(" "+word+"\n"))
}

// HasAsked reports whether the text of [pmxcfsio.RollCallFile] has a question of a daemon.
func HasAsked(text []byte, node, daemon string) bool {
	return strings.Contains("\n"+string(text), "\n"+node+" "+daemon+" ")
}

func (q questions) digest() string {
	if len(q) == 0 {
		return ""
	}
	sum := sha256.Sum256(q)
	return hex.EncodeToString(sum[:8])
}

// with returns the questions of the members, with a new one of a daemon in place of its last.
func (q questions) with(node, daemon, word string, members map[string]bool) questions {
	lines := []string{fmt.Sprintf("%s %s %s\n", node, daemon, word)}
	for line := range strings.Lines(string(q)) {
		f := strings.Fields(line)
		if len(f) != 3 || f[0] == node && f[1] == daemon {
			continue
		}
		if _, member := members[f[0]]; member {
			lines = append(lines, strings.Join(f, " ")+"\n")
		}
	}
	slices.Sort(lines)
	return questions(strings.Join(lines, ""))
}

// listen asks, unless the question is in the file, and notes the answers. It returns false if no
// answer counts now.
//
// The question is gone if another daemon has written at the same moment, or if the files of another
// node have replaced those of this one. What was heard until then says nothing about the new files.
func (r *Barrier) listen(v view) bool {
	c := &r.call
	q, err := r.env.Read(pmxcfsio.RollCallFile)
	if err != nil {
		return false
	}
	if !questions(q).has(c.word) {
		word := r.env.NewWord()
		q = questions(q).with(r.node, r.daemon, word, v.online)
		*c = call{until: c.until}
		if r.env.Write(pmxcfsio.RollCallFile, q) != nil {
			return false
		}
		c.word, c.asked = word, r.env.Monotonic()
		c.answered, c.signs, c.writes = map[string]*ha.Answer{}, map[string]sign{}, map[string]int{}
		c.shunned, c.listless, c.lost = map[string]bool{}, map[string]bool{}, map[string][]string{}
		c.fenced = map[string]bool{}
		c.ended = map[string]bool{}
		c.off, c.statusWrites, c.lastWrite = map[string]bool{}, map[string]int{}, map[string]ha.Epoch{}
	}
	master, err := r.env.ReadManagerStatus()
	if err != nil {
		master = &ha.ManagerStatus{} // the other signs remain
	}
	for _, node := range slices.Sorted(maps.Keys(v.online)) {
		if v.online[node] {
			r.hear(node, questions(q).digest(), master)
		} else {
			c.noteFencing(node, master)
		}
	}
	q, err = r.env.Read(pmxcfsio.RollCallFile)
	return err == nil && questions(q).has(c.word)
}

func (r *Barrier) hear(node, echo string, master *ha.ManagerStatus) {
	c := &r.call
	status, err := r.env.ReadLRMStatus(node)
	if err != nil {
		return
	}
	c.shunned[node] = slices.Contains(status.Answer.Left, r.node)
	c.listless[node], c.lost[node] = status.Guests == nil, status.Answer.Lost
	last, known := c.signs[node]
	rewritten := known && last.lrm != status.Timestamp
	if status.Answer.Echo == echo && !c.shunned[node] {
		rewritten = rewritten || c.answered[node] == nil
		c.answered[node] = &status.Answer
		r.relisted[node] = true
	}
	now := sign{lrm: status.Timestamp, master: last.master}
	if node == r.node {
		r.hearOwnMaster(master)
		return
	}
	delete(c.ended, node)
	if hasEnded(status) {
		c.ended[node] = true
	}
	if c.answered[node] != nil {
		if rewritten {
			c.lastWrite[node] = r.env.Monotonic()
		}
		c.signs[node] = now
		return
	}
	if now.lock, err = r.env.AgentLockStamp(node); err != nil {
		return
	}
	if master.MasterNode == node {
		now.master = master.Timestamp
	}
	if known && now != last {
		c.writes[node]++
	}
	c.signs[node] = now
	if c.listless[node] {
		r.hearListless(node, status, rewritten)
	}
}

// hearOwnMaster counts the writes of a master on this node. Ours writes only while it is current, and it has the
// same files. The first write may have been under way at the question, so the second vouches for them.
func (r *Barrier) hearOwnMaster(master *ha.ManagerStatus) {
	c := &r.call
	last, known := c.signs[r.node]
	if known && last.master != master.Timestamp && master.MasterNode == r.node && master.Proofs != nil {
		c.writes[r.node]++
	}
	c.signs[r.node] = sign{master: master.Timestamp}
}

// hasEnded reports whether an LRM has announced its end. It starts no guest after that.
func hasEnded(status *ha.LRMStatus) bool {
	return status.Mode == ha.ModeRestart || status.Mode == ha.ModeShutdown || status.Farewell != ""
}

// hearListless decides whether the status of an LRM that does not know the roll call is newer than the
// question. Its first write may end a round that began before, so it takes two. The Perl LRM starts
// guests as soon as it has its lock, and says only at the end of the round that it is active.
func (r *Barrier) hearListless(node string, status *ha.LRMStatus, rewritten bool) {
	c := &r.call
	if rewritten {
		c.statusWrites[node]++
	}
	switch {
	case status.State == ha.LRMWaitForAgentLock && c.signs[node].lock >= status.Timestamp:
		delete(c.lastWrite, node)
	case rewritten && c.statusWrites[node] >= 2:
		c.lastWrite[node] = r.env.Monotonic()
	}
}

// EnsureFresh reports whether an LRM has written its status since the last join, so that no rollback has
// brought it back. It calls the roll if that is necessary.
func (r *Barrier) EnsureFresh(node string, status *ha.LRMStatus) bool {
	v, quorate := r.look()
	if !quorate || v.alike() {
		return quorate
	}
	return r.expect(r.listen(v) && r.call.answered[node] != nil && r.call.answered[node].Equal(status.Answer))
}
