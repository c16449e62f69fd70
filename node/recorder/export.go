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

// Export writes events as one file. Its last frame counts them, so that a cut is noticed.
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

// ErrNoExport means that a file has nothing of a record.
var ErrNoExport = errors.New("not a file from 'ha-manager history --export'")

// maxExport is how much of an export is read, in bytes.
const maxExport = 1 << 30

// Decode returns the events of an export, one source after the other. It may have been compressed with
// gzip, or saved with other line ends or as UTF-16. Damage is no error, as in [Read].
func Decode(r io.Reader, filter Filter) ([]history.Event, error) {
	in := &failure{Reader: r}
	d := decoder{filter: filter, sieves: map[history.Source]*sieve{}}
	err := scan(plain(in), d.frame)
	switch {
	case in.err != nil:
		return nil, in.err
	case !d.valid:
		return nil, ErrNoExport
	case err != nil:
		d.lose(history.LossDamaged, "the export cannot be unpacked: "+err.Error())
	case !d.ended:
		d.lose(history.LossDamaged, "the export is cut off")
	}
	d.report(d.time)
	return collect(d.order), nil
}

// failure keeps the error of a reader, to tell it from damage to what was read.
type failure struct {
	io.Reader
	err error
}

func (f *failure) Read(p []byte) (int, error) {
	n, err := f.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		f.err = err
	}
	return n, err
}

// plain undoes what happens to a file on its way to a bug report.
func plain(r io.Reader) io.Reader {
	in := bufio.NewReader(r)
	if start, _ := in.Peek(2); string(start) == "\x1f\x8b" {
		if unpacked, err := gzip.NewReader(in); err == nil {
			in = bufio.NewReader(unpacked)
		}
	}
	limited := io.LimitReader(in, maxExport)
	var order binary.ByteOrder
	switch start, _ := in.Peek(3); {
	case string(start) == "\ufeff":
		_, _ = in.Discard(len(start)) // they are in the buffer
		return limited
	case bytes.HasPrefix(start, []byte("\xff\xfe")): // from ">" in Windows PowerShell
		order = binary.LittleEndian
	case bytes.HasPrefix(start, []byte("\xfe\xff")):
		order = binary.BigEndian
	default:
		return limited
	}
	data, _ := io.ReadAll(limited) // what is missing shows as a cut
	units := make([]uint16, 0, len(data)/2)
	for i := 2; i+1 < len(data); i += 2 {
		units = append(units, order.Uint16(data[i:]))
	}
	return bytes.NewReader([]byte(string(utf16.Decode(units))))
}

// decoder reads an export. Seq says nothing there, because a filter may have left events out.
type decoder struct {
	filter Filter
	sieves map[history.Source]*sieve
	order  []*sieve

	valid, ended bool
	count        uint64         // events since the first label
	told         bool           // of a loss since then
	by           history.Source // of the last event
	time         history.Time
	loss         *history.Loss // found after it
}

func (d *decoder) frame(f *frame) bool {
	switch {
	case f.json == nil:
		// Text around an export is no damage: the greeting of a shell, or the rest of a mail.
		if d.valid && !d.ended {
			d.lose(history.LossDamaged, fmt.Sprintf("byte %d of the export", f.offset))
		}
		return true
	case f.label == nil:
		d.event(f)
	case f.label.Format > history.Format:
		d.lose(history.LossNewer, fmt.Sprintf("the export has format %d", f.label.Format))
		d.valid, d.ended = true, true
		return false
	case f.label.End:
		if f.label.Events > d.count && !d.told {
			d.lose(history.LossDamaged, "lines of the export are missing")
			d.loss.Since, d.loss.Events = 0, f.label.Events-d.count
		}
		d.report(d.time)
		d.count, d.told = 0, false
	case d.valid && !d.ended:
		d.lose(history.LossDamaged, "the export is cut off") // and another follows
	}
	d.valid, d.ended = true, f.label != nil && f.label.End
	return true
}

func (d *decoder) event(f *frame) {
	by := f.source()
	if by != d.by && d.by != "" && d.loss != nil { // it may have hit either
		loss := *d.loss
		d.report(d.time)
		d.loss, loss.Since = &loss, 0
	}
	d.by = by
	d.report(f.time)
	d.sieve().take(f.entry(by))
	d.time = f.time
	d.count++
}

func (d *decoder) sieve() *sieve {
	s := d.sieves[d.by]
	if s == nil {
		s = &sieve{Filter: d.filter, by: d.by}
		d.sieves[d.by], d.order = s, append(d.order, s)
	}
	return s
}

func (d *decoder) lose(kind history.LossKind, detail string) {
	if d.told = true; d.loss == nil {
		d.loss = &history.Loss{Kind: kind, Since: d.time, Detail: detail}
	}
}

func (d *decoder) report(at history.Time) {
	if d.loss != nil {
		d.sieve().take(entryOf(history.Event{Time: at, Kind: history.KindLoss, Loss: d.loss}))
		d.loss = nil
	}
}
