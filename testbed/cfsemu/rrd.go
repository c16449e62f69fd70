package cfsemu

import (
	"maps"
	"slices"
	"strings"
	"syscall"
)

// Lifetimes of usage data, in seconds.
const (
	rrdLife  = 300 // of an entry that is not sent again
	rrdCache = 2   // of the generated text
)

// rrdEntry is the latest usage data of a node, guest or storage.
type rrdEntry struct {
	data string
	time uint32
}

func (s *statusStore) setRRD(key string, data []byte) bool {
	if len(data) == 0 || len(data) >= 4096 || data[len(data)-1] != 0 {
		return false
	}
	text, _, _ := strings.Cut(string(data), "\x00")
	s.rrd[key] = rrdEntry{text, s.wall()}
	return true
}

// rrdDump returns a line for each entry. A new text ends with a zero byte, a cached one
// does not.
func (s *statusStore) rrdDump() string {
	now := s.wall()
	if s.rrdText != nil && int64(now)-int64(s.rrdMade) < rrdCache {
		return *s.rrdText
	}
	maps.DeleteFunc(s.rrd, func(_ string, e rrdEntry) bool { return int32(now-e.time) > rrdLife })
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(s.rrd)) {
		b.WriteString(key + ":" + s.rrd[key].data + "\n")
	}
	text := b.String()
	s.rrdText, s.rrdMade = &text, now
	return text + "\x00"
}

// setStatus stores a value of a node's status in this node's view.
func (s *statusStore) setStatus(owner *host, key string, data []byte) bool {
	if rrd, ok := strings.CutPrefix(key, "rrd/"); ok {
		return s.setRRD(rrd, data)
	}
	if key == "nodeip" {
		ip, _, ended := strings.Cut(string(data), "\x00")
		if !ended || len(data) >= 256 {
			return false
		}
		if owner == s.host {
			s.ip = ip
		}
		s.setIP(owner)
		return true
	}
	if owner == s.host {
		s.kv.set(key, data)
	} else {
		s.setOther(owner, key, data)
	}
	return true
}

// broadcastStatus stores a value on the node and on all nodes that it can reach.
func (p *pmxcfs) broadcastStatus(key string, data []byte) syscall.Errno {
	if len(data) > MaxStatusSize {
		return syscall.EFBIG
	}
	if !p.status.setStatus(p.host, key, data) {
		return syscall.ENOMEM
	}
	for _, m := range p.peers() {
		m.status.setStatus(p.host, key, data)
	}
	return 0
}

// peers returns the other members that receive a message that needs no quorum.
func (p *pmxcfs) peers() []*pmxcfs {
	reach := p.net.reach(p.corosync)
	var peers []*pmxcfs
	for _, m := range p.statusGroup() {
		if m != p && slices.Contains(reach, m.corosync) && m.state == StateRunning {
			peers = append(peers, m)
		}
	}
	return peers
}
