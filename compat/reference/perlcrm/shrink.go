package perlcrm

import (
	"encoding/base64"
	"encoding/binary"
	"hash/fnv"
	"slices"

	"pveha/internal/ha"
)

// stampSize is the room for time and imbalance, which are set last.
const stampSize = len(`"imbalance":-1.2345678901234567e-100,"timestamp":12345678901,`)

// fitted returns the status as it is to be written, and its text. If it is too large, orders get
// short UIDs. If that is not enough, a copy is returned that lacks some of what no LRM needs. The
// master goes on with the whole, so that only a change of master loses anything.
func (r *round) fitted() (*ha.ManagerStatus, []byte) {
	size, text := r.statusSize()-stampSize, r.status.Encode()
	if len(text) <= size || !r.native() || r.replayed {
		return r.status, text
	}
	r.shortenUIDs()
	if text = r.status.Encode(); len(text) <= size {
		return r.status, text
	}
	r.complain(ha.LevelWarning, "", "the manager status is too large, and is written without some details")
	lean, excess := r.status.Clone(), len(text)-size
	for node, record := range lean.Fencing {
		excess -= len(record.Error)
		record.Error = ""
		lean.Fencing[node] = record
	}
	lean.Fenced = nil
	for _, omit := range omissions {
		for _, sid := range r.sids() {
			if s := lean.ServiceStatus[sid]; excess > 0 {
				excess -= s.Size(sid)
				omit(s)
				excess += s.Size(sid)
			}
		}
	}
	for p := lean.Proofs; excess > 0 && len(p.Waiting) > 0; p.Waiting = p.Waiting[:len(p.Waiting)-1] {
		excess -= len(`"",`) + len(p.Waiting[len(p.Waiting)-1])
	}
	text = lean.Encode()
	return lean, text
}

// omissions are the parts of an entry that [ha.ServiceStatus.LeastSize] does not count, the least
// important first.
var omissions = []func(s *ha.ServiceStatus){
	func(s *ha.ServiceStatus) { s.FailedMoves = nil },
	func(s *ha.ServiceStatus) { s.Retry = ha.Retry{} },
	func(s *ha.ServiceStatus) { s.FailedNodes = nil },
	func(s *ha.ServiceStatus) { s.Cmd, s.CmdOptions = nil, "" },
	func(s *ha.ServiceStatus) { s.MaintenanceNode = "" },
	func(s *ha.ServiceStatus) { s.Running = false },
}

// shortenUIDs replaces the orders with long UIDs. That makes more room than the flag Guarded takes,
// so a status of the Perl stack still fits. A move keeps its UID: an LRM would carry it out again,
// and not find the guest.
func (r *round) shortenUIDs() {
	for _, sid := range r.sids() {
		if s := r.services[sid]; len(s.UID) > ha.ShortUIDSize && s.Target == "" && slices.Contains(ha.ServiceStates, s.State) {
			s.UID = r.nextShortUID(s.UID)
		}
	}
}

// nextShortUID returns 48 bits as text. So few random ones would repeat. So a master counts, and
// begins at a number that it gets from a long UID.
func (r *round) nextShortUID(long string) string {
	if r.shortUID == 0 {
		h := fnv.New64a()
		h.Write([]byte(long + r.NewUID(ha.Started)))
		r.shortUID = h.Sum64()
	}
	r.shortUID++
	return base64.RawStdEncoding.EncodeToString(binary.BigEndian.AppendUint64(nil, r.shortUID)[2:])
}
