package playground

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"pveha/internal/ha"
	"pveha/simulator"
)

// Limits on the history that a session shows. Older events remain in the recording.
const (
	maxHistory = 24 << 20 // bytes of its frames in JSON
	maxFrames  = 1000
)

// state is the state of the cluster in a page that has received every frame.
type state struct {
	last   *Frame // for its round, its times, its pulse and the cluster view
	nodes  map[string]simulator.NodeDetail
	guests map[ha.SID]simulator.GuestDetail
}

// history has the frames of a session, in the form in which they are sent to pages.
type history struct {
	base   state // state before the first of frames
	now    state
	frames []*Frame
	sizes  []int
	size   int
	cuts   int // how often it was shortened
}

func newHistory(first *Frame) *history {
	h := &history{}
	for _, s := range []*state{&h.base, &h.now} {
		*s = state{nodes: map[string]simulator.NodeDetail{}, guests: map[ha.SID]simulator.GuestDetail{}}
		s.apply(first)
	}
	return h
}

func (s *state) apply(f *Frame) {
	last := *f
	if last.State == nil && s.last != nil {
		last.State = s.last.State
	}
	if last.Pulse == nil && s.last != nil {
		last.Pulse = s.last.Pulse
	}
	last.Nodes, last.Guests, last.Gone = nil, nil, nil
	s.last = &last
	for _, n := range f.Nodes {
		s.nodes[n.Name] = n
	}
	for _, g := range f.Guests {
		s.guests[g.SID] = g
	}
	for _, sid := range f.Gone {
		delete(s.guests, sid)
	}
}

// whole returns a frame with the complete state.
func (s *state) whole() *Frame {
	f := *s.last
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		f.Nodes = append(f.Nodes, s.nodes[name])
	}
	for _, sid := range slices.Sorted(maps.Keys(s.guests)) {
		f.Guests = append(f.Guests, s.guests[sid])
	}
	return &f
}

// reduce strips a complete frame down to its differences from the state, and applies them to the
// state.
func (s *state) reduce(f *Frame) {
	seen := make(map[ha.SID]bool, len(f.Guests))
	for _, g := range f.Guests {
		seen[g.SID] = true
	}
	for _, sid := range slices.Sorted(maps.Keys(s.guests)) {
		if !seen[sid] {
			f.Gone = append(f.Gone, sid)
		}
	}
	f.Guests = slices.DeleteFunc(f.Guests, func(g simulator.GuestDetail) bool {
		old, known := s.guests[g.SID]
		return known && reflect.DeepEqual(old, g)
	})
	f.Nodes = slices.DeleteFunc(f.Nodes, func(n simulator.NodeDetail) bool {
		return reflect.DeepEqual(s.nodes[n.Name], n)
	})
	if reflect.DeepEqual(s.last.State, f.State) {
		f.State = nil
	}
	if maps.Equal(s.last.Pulse, f.Pulse) {
		f.Pulse = nil
	}
	// Copy the shortened lists so that the full backing arrays can be freed.
	f.Guests, f.Nodes = append([]simulator.GuestDetail(nil), f.Guests...), append([]simulator.NodeDetail(nil), f.Nodes...)
	s.apply(f)
}

// add reduces a frame with the complete state to the changes, stores it and returns it
// as JSON.
func (h *history) add(f *Frame) []byte {
	h.now.reduce(f)
	data := encodeFrame(f)
	h.frames, h.sizes, h.size = append(h.frames, f), append(h.sizes, len(data)), h.size+len(data)
	if h.size > maxHistory || len(h.frames) > maxFrames {
		h.shorten()
	}
	return data
}

// shorten reduces the history to at most three quarters of its limits. It first drops old frames in
// which nothing happened, and then the oldest frames.
func (h *history) shorten() {
	h.cuts++
	var frames []*Frame
	var sizes []int
	for i, f := range h.frames {
		if i < len(h.frames)-maxFrames/4 && f.quiet() && (f.Pulse == nil || h.frames[i+1].Pulse != nil) {
			h.size -= h.sizes[i]
		} else {
			frames, sizes = append(frames, f), append(sizes, h.sizes[i])
		}
	}
	for (h.size > maxHistory/4*3 || len(frames) > maxFrames/4*3) && len(frames) > 1 {
		h.base.apply(frames[0])
		h.size -= sizes[0]
		frames, sizes = frames[1:], sizes[1:]
	}
	h.frames, h.sizes = slices.Clone(frames), slices.Clone(sizes)
}

// quiet reports whether only time has passed.
func (f *Frame) quiet() bool {
	return f.State == nil && len(f.Nodes)+len(f.Guests)+len(f.Gone)+len(f.Log)+len(f.Marks) == 0
}

// encodeFrame cannot fail, because a frame has only text and numbers.
func encodeFrame(f *Frame) []byte {
	data, err := json.Marshal(f)
	if err != nil {
		panic(err)
	}
	return data
}
