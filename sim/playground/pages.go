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

// maxBehind is how many events a page may be behind before it has to start again.
const maxBehind = 256

// beginning is the first event for a page.
type beginning struct {
	Base   *Frame   `json:"base"`
	Frames []*Frame `json:"frames"`
	Clock  Clock    `json:"clock"`
	Notes  []string `json:"notes,omitempty"` // about the whole session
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
	h := s.play.history
	return event{eventStart, encode(beginning{Base: h.base.whole(), Frames: h.frames, Clock: s.clock, Notes: s.notes})}
}

// encode cannot fail, because pages only receive text and numbers.
func encode(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return data
}

// tell sends an event to every page. A page that is too slow is disconnected; it
// reconnects and receives everything again.
func (s *Session) tell(e event) {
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

// publish sends the changes to every page.
func (s *Session) publish() {
	data := s.play.history.add(s.play.frame())
	s.tell(event{eventFrame, encode(framed{data, s.clock})})
}

func (s *Session) publishClock() { s.tell(event{eventClock, encode(s.clock)}) }

// restart sends the complete state to every page.
func (s *Session) restart() { s.tell(s.beginning()) }
