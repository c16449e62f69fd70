package playground

import (
	"encoding/json"
)

// page is an open page that shows the session.
type page struct {
	events chan event // closed if the page was too slow, or when a new session begins
}

// event is one message to a page.
type event struct {
	name string
	data []byte
}

// Names of the events.
const (
	eventStart = "start" // everything: first the history, then the clock
	eventFrame = "frame"
	eventClock = "clock"
)

// maxBehind is how many events a page may fall behind before it is disconnected.
const maxBehind = 256

// beginning is the first event for a page.
type beginning struct {
	Base   *Frame   `json:"base"`
	Frames []*Frame `json:"frames"`
	Clock  Clock    `json:"clock"`
	Notes  []string `json:"notes,omitempty"` // about the whole session
	// Shortened means that this is the session that the page already shows, with old frames
	// removed.
	Shortened bool `json:"shortened,omitempty"`
	History   bool `json:"history,omitempty"` // the record of a real cluster is loaded
}

// watch adds a page. Its first event has the complete history.
func (s *Session) watch() *page {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &page{events: make(chan event, maxBehind)}
	p.events <- s.beginning()
	s.pages[p] = true
	return p
}

func (s *Session) unwatch(p *page) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.pages, p)
}

func (s *Session) beginning() event {
	s.tick()
	return event{eventStart, encode(s.whole())}
}

func (s *Session) whole() beginning {
	h := s.play.history
	return beginning{Base: h.base.whole(), Frames: h.frames, Clock: s.clock, Notes: s.notes, History: s.record != nil}
}

// encode cannot fail, because pages only receive text and numbers.
func encode(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return data
}

// broadcast sends an event to every page. A page that is too slow is disconnected; it
// reconnects and receives everything again.
func (s *Session) broadcast(e event) {
	for p := range s.pages {
		select {
		case p.events <- e:
		default:
			close(p.events)
			delete(s.pages, p)
		}
	}
}

// framed is a frame with the clock at that time.
type framed struct {
	Frame json.RawMessage `json:"frame"`
	Clock Clock           `json:"clock"`
}

// publish sends the changes to every page. If the history was shortened, it is sent again so that
// the pages drop old frames too.
func (s *Session) publish() {
	h := s.play.history
	cuts := h.cuts
	s.broadcast(event{eventFrame, encode(framed{h.add(s.play.frame()), s.clock})})
	if h.cuts != cuts && len(s.pages) > 0 {
		rest := s.whole()
		rest.Shortened = true
		s.broadcast(event{eventStart, encode(rest)})
	}
}

func (s *Session) publishClock() { s.broadcast(event{eventClock, encode(s.clock)}) }

// restart sends the complete state to every page.
func (s *Session) restart() { s.broadcast(s.beginning()) }
