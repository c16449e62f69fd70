package recorder

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"unicode/utf16"

	"pveha/internal/history"
)

// Export writes events as one file. The last frame has their number, so that truncation can be detected.
func Export(w io.Writer, events []history.Event) error {
	var out bytes.Buffer
	_ = appendFrame(&out, &label{Format: history.Format}) // it is plain and small
	for i := range events {
		if err := appendFrame(&out, &events[i]); err != nil {
			return err
		}
		if out.Len() >= 64<<10 {
			if _, err := out.WriteTo(w); err != nil {
				return err
			}
		}
	}
	_ = appendFrame(&out, &label{Format: history.Format, End: true, Events: uint64(len(events))})
	_, err := out.WriteTo(w)
	return err
}

// ErrNoExport means that a file contains no valid frame.
var ErrNoExport = errors.New("not a file from 'ha-manager history --export'")

// Decode returns the events of an export, grouped by source. The file may have been compressed with gzip, or saved
// with other line endings or as UTF-16. As in [Read], corruption is not an error. Decode returns [ErrTooLarge] if
// the export needs more memory than the process may use, or more than any genuine export of its size would.
func Decode(r io.Reader, filter Filter) ([]history.Event, error) {
	return decodeIn(processBudget(), r, filter)
}

func decodeIn(memory memoryBudget, r io.Reader, filter Filter) ([]history.Event, error) {
	d := decoder{filter: filter, sourceFilters: map[history.Source]*sourceFilter{}, budget: memory}
	in := &failure{Reader: r, count: &d.budget.file}
	err := scan(&metered{plain(in), &d.budget}, d.frame)
	switch {
	case in.err != nil:
		return nil, in.err
	case !d.valid:
		return nil, ErrNoExport
	case d.budget.full:
		return nil, d.budget.refusal()
	case err != nil:
		d.lose(history.LossDamaged, "the export cannot be unpacked: "+err.Error())
	case !d.ended:
		d.lose(history.LossDamaged, "the export is cut off")
	}
	d.report(d.time)
	events := collect(d.order)
	if !d.budget.takeFiles(events) {
		return nil, d.budget.refusal()
	}
	return events, nil
}

// failure counts the bytes of a reader and keeps its error, so that a read error can be distinguished from corrupt
// content.
type failure struct {
	io.Reader
	count *int64
	err   error
}

func (f *failure) Read(p []byte) (int, error) {
	n, err := f.Reader.Read(p)
	*f.count += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		f.err = err
	}
	return n, err
}

// plain undoes gzip compression, a byte order mark and UTF-16 encoding, which a file may acquire on its way into a
// bug report.
func plain(r io.Reader) io.Reader {
	in := bufio.NewReader(r)
	if start, _ := in.Peek(2); string(start) == "\x1f\x8b" {
		if unpacked, err := gzip.NewReader(in); err == nil {
			in = bufio.NewReader(unpacked)
		}
	}
	var order binary.ByteOrder
	switch start, _ := in.Peek(3); {
	case string(start) == "\ufeff":
		_, _ = in.Discard(len(start)) // they are in the buffer
		return in
	case bytes.HasPrefix(start, []byte("\xff\xfe")): // from ">" in Windows PowerShell
		order = binary.LittleEndian
	case bytes.HasPrefix(start, []byte("\xfe\xff")):
		order = binary.BigEndian
	default:
		return in
	}
	_, _ = in.Discard(2) // the mark is in the buffer
	return &utf16Reader{in: in, order: order}
}

// utf16Reader converts UTF-16 to UTF-8.
type utf16Reader struct {
	in    *bufio.Reader
	order binary.ByteOrder
	text  bytes.Buffer
}

func (u *utf16Reader) Read(p []byte) (int, error) {
	if u.text.Len() == 0 {
		data, err := u.in.Peek(u.in.Size())
		units := make([]uint16, len(data)/2)
		for i := range units {
			units[i] = u.order.Uint16(data[2*i:])
		}
		if len(units) == 0 {
			return 0, err
		}
		if last := len(units) - 1; last > 0 && units[last]&0xfc00 == 0xd800 { // the first of a pair
			units = units[:last]
		}
		_, _ = u.in.Discard(2 * len(units)) // they are in the buffer
		u.text.WriteString(string(utf16.Decode(units)))
	}
	return u.text.Read(p)
}

// decoder reads an export. Gaps in Seq do not indicate a loss there, because a filter may have left events out.
type decoder struct {
	filter        Filter
	sourceFilters map[history.Source]*sourceFilter
	order         []*sourceFilter
	budget        memoryBudget

	valid, ended bool
	count        uint64         // events since the first label
	lossReported bool           // a loss was reported since then
	by           history.Source // of the last event
	time         history.Time
	loss         *history.Loss // found after it
}

func (d *decoder) frame(f *frame) bool {
	switch {
	case f.json == nil:
		// Text around an export, such as a login banner or the rest of a mail, is not corruption.
		if d.valid && !d.ended && d.loss == nil {
			d.lose(history.LossDamaged, fmt.Sprintf("byte %d of the export", f.offset))
		}
		return true
	case !d.budget.takeFrame(f.json):
		d.valid = true
		return false
	case f.label == nil:
		d.event(f)
	case f.label.Format > history.Format:
		d.lose(history.LossNewer, fmt.Sprintf("the export has format %d", f.label.Format))
		d.valid, d.ended = true, true
		return false
	case f.label.End:
		if f.label.Events > d.count && !d.lossReported {
			d.lose(history.LossDamaged, "lines of the export are missing")
			d.loss.Since, d.loss.Events = 0, f.label.Events-d.count
		}
		d.report(d.time)
		d.count, d.lossReported = 0, false
	case d.valid && !d.ended:
		d.lose(history.LossDamaged, "the export is cut off") // and another follows
	}
	d.valid = true
	d.ended = f.label != nil && f.label.End
	return true
}

func (d *decoder) event(f *frame) {
	by := f.source()
	if by != d.by && d.by != "" && d.loss != nil { // the loss may affect either source
		loss := *d.loss
		d.report(d.time)
		d.loss, loss.Since = &loss, 0
	}
	d.by = by
	d.report(f.time)
	d.sourceFilter().take(f.entry(by))
	d.time = f.time
	d.count++
}

func (d *decoder) sourceFilter() *sourceFilter {
	s := d.sourceFilters[d.by]
	if s == nil {
		d.budget.take(perSource)
		s = &sourceFilter{Filter: d.filter, by: d.by}
		d.sourceFilters[d.by], d.order = s, append(d.order, s)
	}
	return s
}

func (d *decoder) lose(kind history.LossKind, detail string) {
	d.lossReported = true
	if d.loss == nil {
		d.loss = &history.Loss{Kind: kind, Since: d.time, Detail: detail}
	}
}

func (d *decoder) report(at history.Time) {
	if d.loss != nil {
		d.budget.take(perEvent)
		d.sourceFilter().take(entryOf(history.Event{Time: at, Kind: history.KindLoss, Loss: d.loss}))
		d.loss = nil
	}
}
