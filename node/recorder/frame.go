package recorder

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strconv"

	"pveha/internal/history"
)

const (
	separator = 0x1e
	sumLength = 8
	maxFrame  = 32 << 20 // bytes
)

// label is the content of a frame that holds metadata instead of an event.
type label struct {
	Format int            `json:"history"`
	By     history.Source `json:"by,omitempty"` // of a segment or a lock file
	// Seq and Time are those of the last event, in a lock file.
	Seq  uint64       `json:"seq,omitempty"`
	Time history.Time `json:"time,omitempty"`
	// End marks the last frame of an export, and Events is how many it has.
	End    bool   `json:"end,omitempty"`
	Events uint64 `json:"events,omitempty"`
}

// appendFrame adds a frame to out. After an error, out is unchanged.
func appendFrame[T label | history.Event](out *bytes.Buffer, content *T) error {
	start := out.Len()
	out.WriteString("\x1e00000000 ")
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(content)
	if size := out.Len() - start; size >= maxFrame {
		err = fmt.Errorf("an event has %d bytes", size)
	}
	if err != nil {
		out.Truncate(start)
		return err
	}
	written := out.Bytes()[start+1 : out.Len()-1]
	hex.Encode(written, binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(written[sumLength+1:])))
	return nil
}

// frame is a piece of a file: an event, a label, or corruption.
type frame struct {
	offset int64
	open   bool   // the file ends in it
	label  *label // nil for an event
	json   []byte // nil for corruption; valid until the next frame
	seq    uint64
	time   history.Time
	kind   history.Kind
	// If the event begins as this release writes it, by is its source and rest has what follows that.
	by, rest []byte
}

// scan calls take for each frame until it returns false.
func scan(r io.Reader, take func(*frame) bool) error {
	var f frame
	var offset int64
	scanner := bufio.NewScanner(r)
	scanner.Buffer(make([]byte, 64<<10), 2*maxFrame)
	scanner.Split(new(splitter).split)
	for scanner.Scan() {
		piece := scanner.Bytes()
		f = frame{offset: offset, open: piece[len(piece)-1] != '\n'}
		offset += int64(len(piece))
		// The separator and the line end are not required: mail and editors change them.
		piece = bytes.TrimSpace(piece)
		if len(piece) == 0 {
			continue
		}
		f.parse(bytes.TrimPrefix(piece, []byte{separator}))
		if !take(&f) {
			return nil
		}
	}
	return scanner.Err()
}

// splitter remembers how far it has searched for a delimiter, because the scanner offers a long frame again after
// each read.
type splitter struct{ searched int }

// split ends a piece after a newline and before a separator.
func (s *splitter) split(data []byte, atEOF bool) (int, []byte, error) {
	from := s.searched
	s.searched = 0
	if len(data) == 0 {
		return 0, nil, nil
	}
	// Looking at a little at a time keeps the work linear if one of the delimiters is rare.
	for ; from < len(data); from += 512 {
		part := data[from:min(from+512, len(data))]
		end := bytes.IndexByte(part, '\n') + 1
		if end > 0 {
			part = part[:end]
		}
		first := max(0, 1-from) // a piece may begin with a separator
		if next := bytes.IndexByte(part[first:], separator); next >= 0 {
			end = first + next
		} else if end == 0 {
			continue
		}
		return from + end, data[:from+end], nil
	}
	if atEOF || len(data) >= maxFrame {
		return len(data), data, nil
	}
	s.searched = len(data)
	return 0, nil, nil
}

func (f *frame) parse(piece []byte) {
	var sum [4]byte
	if len(piece) <= sumLength || piece[sumLength] != ' ' {
		return
	}
	text := piece[sumLength+1:]
	if _, err := hex.Decode(sum[:], piece[:sumLength]); err != nil || binary.BigEndian.Uint32(sum[:]) != crc32.ChecksumIEEE(text) {
		return
	}
	if f.peek(text) {
		f.json = text
		return
	}
	var content struct {
		label
		Kind history.Kind `json:"kind"`
	}
	if !decode(text, &content) {
		return
	}
	f.json, f.seq, f.time, f.kind = text, content.Seq, content.Time, content.Kind
	if content.Format != 0 {
		f.label = &content.label
	}
}

// peek reads the first keys of an event as this release writes them, which is much faster than to decode it.
func (f *frame) peek(text []byte) bool {
	text, ok1 := bytes.CutPrefix(text, []byte(`{"seq":`))
	seq, text, ok2 := bytes.Cut(text, []byte(`,"time":`))
	at, text, ok3 := bytes.Cut(text, []byte(`,"kind":"`))
	kind, text, ok4 := bytes.Cut(text, []byte(`","by":"`))
	by, rest, ok5 := bytes.Cut(text, []byte(`"`))
	if !ok1 || !ok2 || !ok3 || !ok4 || !ok5 || bytes.ContainsAny(kind, `"\`) || bytes.IndexByte(by, '\\') >= 0 {
		return false
	}
	number, err1 := strconv.ParseUint(string(seq), 10, 64)
	millis, err2 := strconv.ParseInt(string(at), 10, 64)
	if err1 != nil || err2 != nil {
		return false
	}
	f.seq, f.time, f.kind, f.by, f.rest = number, history.Time(millis), history.Kind(kind), by, rest
	return true
}

// source returns the source of an event.
func (f *frame) source() history.Source {
	event := history.Event{By: history.Source(f.by)}
	if f.by == nil {
		decode(f.json, &event)
	}
	return event.By
}

// decode reports whether text is JSON. A value of another type than expected is skipped, like an unknown key.
func decode[T any](text []byte, into *T) bool {
	var syntax *json.SyntaxError
	return !errors.As(json.Unmarshal(text, into), &syntax)
}
