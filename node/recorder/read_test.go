package recorder

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/testbed/kit/sample"
)

const firstSegment = "lrm-000000000001.rec"

func (b *bed) load(name string) []byte {
	data, err := os.ReadFile(filepath.Join(b.dir, name))
	require.NoError(b.t, err)
	return data
}

// save does not truncate the file first, which makes ext4 wait for the disk.
func (b *bed) save(name string, data []byte) {
	path := filepath.Join(b.dir, name)
	require.NoError(b.t, os.RemoveAll(path))
	require.NoError(b.t, os.WriteFile(path, data, 0o600))
}

func framed(json string) string {
	return fmt.Sprintf("\x1e%08x %s\n", crc32.ChecksumIEEE([]byte(json)), json)
}

func exported(t testing.TB, events []history.Event) []byte {
	var out bytes.Buffer
	require.NoError(t, Export(&out, events))
	return out.Bytes()
}

func decoded(t *testing.T, data []byte) []history.Event {
	events, err := Decode(bytes.NewReader(data), Filter{})
	require.NoError(t, err)
	return events
}

func fiveEvents(t *testing.T) (*bed, []history.Event) {
	b := newBed(t)
	b.run(history.LRM, master("a"), file("f", "größer\x1e\n"), master("b"))
	events := b.read(Filter{})
	return b, events
}

// harmed is a file of which the bytes from and before to are changed or missing.
type harmed struct {
	what     string
	data     []byte
	from, to int
}

// harms returns a file cut at each byte, and with each byte or block changed.
func harms(data []byte) (all []harmed) {
	for at := range data {
		all = append(all, harmed{fmt.Sprint("cut at ", at), data[:at], at, len(data)})
		for _, c := range []byte{data[at] ^ 1, 0, '\n', separator} {
			changed := slices.Clone(data)
			changed[at] = c
			all = append(all, harmed{fmt.Sprintf("%q at %d", c, at), changed, at, at + 1})
		}
		zeroed, end := slices.Clone(data), min(at+150, len(data))
		clear(zeroed[at:end])
		all = append(all, harmed{fmt.Sprint("zeros from ", at), zeroed, at, end})
	}
	return all
}

// check requires that the events of untouched frames are read, that nothing is invented, and that a loss
// is told. It returns how many events are missing, and how many the losses count.
func (h harmed) check(t *testing.T, original []byte, all, read []history.Event) (missing, counted int) {
	var losses []history.Event
	read = slices.DeleteFunc(read, func(e history.Event) bool {
		if e.Loss != nil {
			losses, counted = append(losses, e), counted+int(e.Loss.Events)
		}
		return e.Loss != nil
	})
	frames := bytes.SplitAfter(original, []byte("\n"))
	start := len(frames[0])
	for i, e := range all {
		end := start + len(frames[i+1])
		if len(read) > 0 && read[0].Seq == e.Seq {
			require.Equal(t, e, read[0], h.what)
			read = read[1:]
		} else {
			missing++
			require.True(t, h.from < end && h.to > start, "%s: event %d is lost", h.what, e.Seq)
			require.NotEmpty(t, losses, h.what)
		}
		start = end
	}
	require.Empty(t, read, h.what)
	return missing, counted
}

func TestHarmedSegmentLosesOnlyWhatIsHit(t *testing.T) {
	b, all := fiveEvents(t)
	original := b.load(firstSegment)
	harmed := harms(original)
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(harmed), func(i, j int) { harmed[i], harmed[j] = harmed[j], harmed[i] })
	for _, h := range harmed[:sample.Size(len(harmed))] {
		b.save(firstSegment, h.data)
		missing, counted := h.check(t, original, all, b.read(Filter{}))
		require.Equal(t, missing, counted, h.what)
	}
}

func TestWriterGoesOnAfterEveryCut(t *testing.T) {
	b, all := fiveEvents(t)
	original := b.load(firstSegment)
	for at := 0; at < len(original); at += 7 {
		require.NoError(t, os.RemoveAll(b.dir)) // after a power cut the lock file is behind, too
		require.NoError(t, os.Mkdir(b.dir, 0o700))
		b.save(firstSegment, original[:at])
		b.run(history.LRM, master("c"))
		whole := max(0, bytes.Count(original[:at+1], []byte("\n"))-1)
		got := brief(b.read(Filter{}))
		require.Regexp(t, `^`+brief(all[:whole])+` ?(damaged:[01] )?start c stop$`, got, "cut at %d", at)
		if at > 0 && !bytes.Contains(original[at-1:at+1], []byte("\n")) {
			require.Contains(t, got, "damaged", "cut at %d", at)
		}
	}
}

func TestHarmedExportLosesOnlyWhatIsHit(t *testing.T) {
	_, all := fiveEvents(t)
	original := exported(t, all)
	label := bytes.IndexByte(original, '\n')
	for _, h := range harms(original) {
		read, err := Decode(bytes.NewReader(h.data), Filter{})
		if len(h.data) < label {
			require.ErrorIs(t, err, ErrNoExport, h.what)
			continue
		}
		require.NoError(t, err, h.what)
		if len(h.data) < len(original)-1 {
			require.Contains(t, brief(read), "damaged", h.what)
		}
		h.check(t, original, all, read)
	}
}

func TestDamageIsNamedWithItsPlace(t *testing.T) {
	b, _ := fiveEvents(t)
	data := b.load(firstSegment)
	at := bytes.Index(data, []byte(`{"seq":2,`))
	data[at+20] = '#'
	b.save(firstSegment, data)
	require.Equal(t, history.Event{Time: second(3), Kind: history.KindLoss, By: "node1/lrm", Loss: &history.Loss{
		Kind: history.LossDamaged, Since: second(1), Events: 1, Detail: fmt.Sprintf("%s/%s, byte %d", b.dir, firstSegment, at-10),
	}}, b.read(Filter{})[1])
}

func TestMissingSegments(t *testing.T) {
	b := newBed(t)
	b.set("HISTORY_MAX_SIZE=1M")
	large := history.Event{Kind: history.KindRound, Round: []byte(`"` + strings.Repeat("x", 70_000) + `"`)}
	b.run(history.LRM, large, large, large, master("a"))
	for _, step := range [][2]string{
		{"lrm-000000000003.rec", "start round damaged:1 round a stop"},
		{"lrm-000000000005.rec", "start round damaged:1 round damaged:2 ended:0"},
		{firstSegment, "expired:3 round damaged:2 ended:0"},
		{"lrm-000000000004.rec", "expired:6 ended:0"},
	} {
		require.NoError(t, os.Remove(filepath.Join(b.dir, step[0])))
		require.Equal(t, step[1], brief(b.read(Filter{})), "without %s", step[0])
	}
}

func TestEndOfADaemon(t *testing.T) {
	b := newBed(t)
	r := b.open(history.LRM)
	r.Record(master("a"))
	b.await("start a")
	written := append(b.load(firstSegment), framed(`{"seq":3}`)[:12]...)
	require.NoError(t, os.WriteFile(filepath.Join(b.dir, firstSegment), written, 0o600))
	require.Equal(t, "start a", brief(b.read(Filter{})), "it runs, and is writing")
	running, note := Stamp(b.dir), b.load("lrm.lock")
	r.Close()

	b.save(firstSegment, written)
	b.save("lrm.lock", note)
	require.Equal(t, "start a damaged:0 ended:0", brief(b.read(Filter{})))
	require.Equal(t, "start ended:0", brief(b.read(Filter{Since: second(100)})))
	require.NotEqual(t, running, Stamp(b.dir))
}

func TestLaterReleases(t *testing.T) {
	b, _ := fiveEvents(t)
	b.save(firstSegment, append(b.load(firstSegment), framed(`{"seq":6,"time":7,"kind":"dance","by":"node1/lrm","steps":[1]}`)+
		framed(`{"by":"node1/lrm","kind":"master","node":"c","sid":{},"time":8,"seq":7}`)...))
	later := framed(`{"history":2,"by":"node1/lrm"}`) + framed(`{"seq":8,"time":9,"kind":"master","node":"misread"}`)
	b.save("lrm-000000000008.rec", []byte(later))
	b.run(history.LRM, master("d"))
	require.Equal(t, "start a =f b stop dance c newer:1 start d stop", brief(b.read(Filter{})))
	require.Equal(t, later, string(b.load("lrm-000000000008.rec")))
	require.Equal(t, "newer:0", brief(decoded(t, []byte(later))))
}

func TestStretchStandsAlone(t *testing.T) {
	b := newBed(t)
	view := func(quorate bool) history.Event {
		return history.Event{Kind: history.KindView, View: &history.View{Quorate: quorate}}
	}
	service := func(sid ha.SID, node string) history.Event {
		return history.Event{Kind: history.KindService, SID: sid, ServiceChange: &history.ServiceChange{To: history.Entry{Node: node}}}
	}
	places := history.Event{Kind: history.KindPlaces, Places: map[ha.SID]string{"vm:1": "a", "vm:2": "a", "vm:3": "a"}}
	b.run(history.LRM, view(false), view(true), places, file("f", "1\n"), file("g", "x\n"), file("f", "1\n2\n"), // seconds 2 to 7
		service("vm:1", "b"), service("vm:2", ""), master("a"), file("f", "1\n2\n3\n"), history.Event{Kind: history.KindRound, Round: []byte("1")})
	for want, filter := range map[string]Filter{
		"start view places =f =g service service": {Since: second(8), Until: second(9)},
		"start view =f =g a ~f round stop":        {Since: second(10)},
		"start view a stop":                       {Since: second(10), NoReplay: true},
		"start view stop =f =g":                   {Since: second(100)},
		"start view":                              {Until: second(2)},
		"view view":                               {Only: history.KindView},
		"":                                        {Until: second(0)},
	} {
		events := b.read(filter)
		require.Equal(t, want, brief(events))
		fromExport, err := Decode(bytes.NewReader(exported(t, b.read(Filter{}))), filter)
		require.NoError(t, err)
		require.Equal(t, events, fromExport, want)
	}
	events := b.read(Filter{Since: second(10)})
	require.True(t, events[1].View.Quorate)
	require.Equal(t, history.Files{"f": "1\n2\n3\n", "g": "x\n"}, texts(t, events))

	b.run(history.LRM, places)
	events = b.read(Filter{Since: second(14), NoReplay: true})
	require.Equal(t, "start view places stop start places stop", brief(events))
	require.Equal(t, map[ha.SID]string{"vm:1": "b", "vm:3": "a"}, events[2].Places)
}

func TestStretchHasNoHolesIfTheClockWasSetBack(t *testing.T) {
	var events []history.Event
	for _, at := range []int{1, 5, 2, 9, 6, 9} {
		events = append(events, history.Event{Time: second(at), Kind: history.KindMaster, Node: fmt.Sprint(at), By: "node1/lrm"})
	}
	read, err := Decode(bytes.NewReader(exported(t, events)), Filter{Since: second(4), Until: second(7)})
	require.NoError(t, err)
	require.Equal(t, "5 2 9 6", brief(read))
}

func TestExportAsPeopleSendIt(t *testing.T) {
	_, all := fiveEvents(t)
	text := string(exported(t, all))
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	_, err := io.WriteString(packer, text)
	require.NoError(t, err)
	require.NoError(t, packer.Close())
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	wide, err := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+crlf)))
	require.NoError(t, err)
	for name, sent := range map[string]string{
		"CRLF": crlf, "BOM": "\ufeff" + text, "gzip": packed.String(), "UTF-16": string(wide),
		"without the last newline": strings.TrimSpace(text), "without separators": strings.ReplaceAll(text, "\x1e", ""),
		"in a mail": "Hello,\n\n" + text + "\n-- \nAlice\n", "after a prompt": "root@node1:~# " + text,
	} {
		require.Equal(t, all, decoded(t, []byte(sent)), name)
	}
	lines := strings.SplitAfter(text, "\n")
	require.Equal(t, "start =f b stop damaged:1", brief(decoded(t, []byte(strings.Join(slices.Delete(lines, 2, 3), "")))))
	require.Contains(t, brief(decoded(t, packed.Bytes()[:packed.Len()-12])), "damaged")

	for _, other := range []string{"", "03:12:11 node2 lost\n", `{"version": 1, "lines": []}`, "\x1f\x8b", "PK\x03\x04"} {
		_, err := Decode(strings.NewReader(other), Filter{})
		require.ErrorIs(t, err, ErrNoExport, other)
	}
	_, err = Decode(io.MultiReader(strings.NewReader(text), iotest.ErrReader(syscall.EIO)), Filter{})
	require.ErrorIs(t, err, syscall.EIO)
	require.Empty(t, decoded(t, exported(t, nil)))
}
