package capacity

import (
	"encoding/base64"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// stampSize is the room for time and imbalance, which are set last.
const stampSize = len(`"imbalance":-1.2345678901234567e-100,"timestamp":12345678901,`)

// Shrinker makes the statuses of one master fit.
type Shrinker struct {
	Size     int                          // in bytes
	NewUID   func(ha.ServiceState) string // returns a long UID
	shortUID uint64                       // the last one, see nextShortUID
}

// Fit returns the status as it is to be written, and its text. If it is too large, its commands get
// short UIDs. If that is not enough, a copy is returned that lacks some of what no LRM needs. The
// master continues with the whole, so that only a change of master loses anything.
func (k *Shrinker) Fit(status *ha.ManagerStatus) (*ha.ManagerStatus, []byte) {
	size, text := k.Size-stampSize, status.Encode()
	if len(text) <= size {
		return status, text
	}
	sids := slices.Sorted(maps.Keys(status.ServiceStatus))
	for _, sid := range sids {
		k.shorten(status.ServiceStatus[sid])
	}
	text = status.Encode()
	if len(text) <= size {
		return status, text
	}
	lean, excess := status.Clone(), len(text)-size
	for node, record := range lean.Fencing {
		excess -= len(record.Error)
		record.Error = ""
		lean.Fencing[node] = record
	}
	lean.Fenced = nil
	for _, omit := range omissions {
		for _, sid := range sids {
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
	func(s *ha.ServiceStatus) { s.Commanded = 0 },
	func(s *ha.ServiceStatus) { s.FailedMoves = nil },
	func(s *ha.ServiceStatus) { s.FailedStarts = nil },
	func(s *ha.ServiceStatus) { s.Evacuated = nil },
	func(s *ha.ServiceStatus) { s.Evacuating = "" },
	func(s *ha.ServiceStatus) { s.Unstarted = ha.Unstarted{} },
	func(s *ha.ServiceStatus) { s.Retry = ha.Retry{} },
	func(s *ha.ServiceStatus) { s.FailedNodes = nil },
	func(s *ha.ServiceStatus) { s.Cmd, s.CmdOptions = nil, "" },
	func(s *ha.ServiceStatus) { s.MaintenanceNode = "" },
	func(s *ha.ServiceStatus) { s.Running = false },
}

// shorten replaces a command with a long UID. That frees more bytes than the flag Guarded takes,
// so a status of the Perl stack still fits. A move keeps its UID: an LRM would carry it out again,
// and not find the guest.
func (k *Shrinker) shorten(s *ha.ServiceStatus) {
	if len(s.UID) > ha.ShortUIDSize && s.Target == "" && slices.Contains(ha.ServiceStates, s.State) {
		s.UID = k.nextShortUID(s.UID)
	}
}

// nextShortUID returns 48 bits as text. Random values of that size would collide, so a master
// counts upwards from a number that it derives from a long UID.
func (k *Shrinker) nextShortUID(long string) string {
	if k.shortUID == 0 {
		h := fnv.New64a()
		h.Write([]byte(long + k.NewUID(ha.Started)))
		k.shortUID = h.Sum64()
	}
	k.shortUID++
	return base64.RawStdEncoding.EncodeToString(binary.BigEndian.AppendUint64(nil, k.shortUID)[2:])
}
