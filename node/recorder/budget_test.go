package recorder

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"sort"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"pveha/internal/history"
)

func framedEvent(by, kind, rest string) string {
	return framed(fmt.Sprintf(`{"seq":1,"time":1,"kind":%q,"by":%q%s}`, kind, by, rest))
}

func repeated(text string) func(int) string { return func(int) string { return text } }

// swelling makes a file of 128 KiB from a line of eight bytes.
func swelling(by, name string) string {
	const line = "1234567\n"
	text := framedEvent(by, "file", fmt.Sprintf(`,"file":{"name":%q,"text":%q}`, name, line))
	for _, lines := range []int{1, 128} {
		edits := strings.Repeat(fmt.Sprintf(`{"lines":%d},`, lines), 128)
		sum := crc32.ChecksumIEEE(bytes.Repeat([]byte(line), 128*lines))
		text += framedEvent(by, "file", fmt.Sprintf(`,"file":{"name":%q,"edits":[%s{}],"sum":%d}`, name, edits, sum))
	}
	return text
}

// bulky has exports that take much memory or time for their size, each as its nth piece.
var bulky = map[string]func(n int) string{
	"small events":     repeated(framedEvent("n/lrm", "stop", "")),
	"empty events":     repeated(framed("{}")),
	"damage":           repeated(framed("{}") + "x\n"),
	"damage and ends":  repeated(framed(`{"history":1}`) + "x\n" + framed(`{"history":1,"end":true}`)),
	"many sources":     func(n int) string { return framedEvent(fmt.Sprint(n, "/lrm"), "stop", "") },
	"long lists":       repeated(framedEvent("n/lrm", "stop", `,"reason":{"passed":[`+strings.Repeat("0,", 1000)+`0]}`)),
	"many edits":       repeated(framedEvent("n/lrm", "file", `,"file":{"edits":[`+strings.Repeat("{},", 1000)+`{}]}`)),
	"long texts":       repeated(framedEvent("n/lrm", "remark", `,"remark":{"text":"`+strings.Repeat("x", 10000)+`"}`)),
	"no UTF-8":         repeated(framedEvent("n/lrm", "remark", `,"remark":{"text":"`+strings.Repeat("\xff", 10000)+`"}`)),
	"one line":         repeated(strings.Repeat("x", 10000)),
	"empty lines":      repeated(strings.Repeat("\n", 10000)),
	"files that swell": func(n int) string { return swelling("n/crm", fmt.Sprint(n)) },
	"in many sources":  func(n int) string { return swelling(fmt.Sprint(n, "/crm"), "f") },
}

// pieces reads as an export of so many.
type pieces struct {
	piece func(int) string
	left  int
	text  strings.Reader
}

func exportOf(piece func(int) string, count int) io.Reader {
	return io.MultiReader(strings.NewReader(framed(`{"history":1}`)), &pieces{piece: piece, left: count})
}

func (p *pieces) Read(into []byte) (int, error) {
	if p.text.Len() == 0 && p.left > 0 {
		p.left--
		p.text.Reset(p.piece(p.left))
	}
	return p.text.Read(into)
}

// most returns the largest count of pieces that is taken, to an eighth.
func most(t testing.TB, piece func(int) string, memory int64) int {
	refused := func(count int) bool {
		_, err := decodeIn(memoryBudget{least: memory, most: memory}, exportOf(piece, count), Filter{})
		require.True(t, err == nil || errors.Is(err, ErrTooLarge), err)
		return err != nil
	}
	count := 1
	for ; !refused(2 * count); count *= 2 {
		require.Less(t, int64(count), memory/perEvent)
	}
	return count + count*sort.Search(7, func(i int) bool { return refused(count + count*(i+1)/8) })/8
}

func TestExportBudget(t *testing.T) {
	t.Run("export takes no more memory than it may", func(t *testing.T) {
		const memory = 4 << 20
		heap := func() int64 {
			var stats runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&stats)
			return int64(stats.HeapAlloc)
		}
		for name, piece := range bulky {
			count := most(t, piece, memory)
			before := heap()
			events, _ := decodeIn(memoryBudget{least: memory, most: memory}, exportOf(piece, count), Filter{})
			files := map[history.Source]history.Files{}
			for _, e := range events {
				if e.File != nil {
					if files[e.By] == nil {
						files[e.By] = history.Files{}
					}
					_ = files[e.By].Apply(*e.File)
				}
			}
			require.Less(t, heap()-before, int64(memory/2), "%s: the garbage needs as much again", name)
			runtime.KeepAlive(events)
			runtime.KeepAlive(files)
		}
	})

	t.Run("endless export is refused with advice", func(t *testing.T) {
		_, err := decodeIn(memoryBudget{least: 8 << 20, most: math.MaxInt64}, exportOf(bulky["one line"], 1<<40), Filter{})
		require.EqualError(t, err, "the export is too large for 8 MiB of memory: export a shorter time with --since and --until, "+
			"or allow more with GOMEMLIMIT=32MiB in the environment")

		defer debug.SetMemoryLimit(debug.SetMemoryLimit(3 << 30))
		require.EqualValues(t, 3<<30, processBudget().least)
	})

	// 0.17.0 exports up to 1 GiB of its node and 256 MiB of each other. So these have to open by their size alone:
	// the room that every export has is made small here.
	t.Run("released export opens at any size", func(t *testing.T) {
		memory := memoryBudget{least: minBudget >> 8, most: math.MaxInt64}
		night, err := os.Open("../../testbed/e2e/testdata/failover.history")
		require.NoError(t, err)
		defer night.Close()
		failover, err := Decode(night, Filter{})
		require.NoError(t, err)
		for name, again := range map[string][]history.Event{"failovers": failover, "the smallest events": {{Kind: history.KindStop, By: "n/lrm"}}} {
			events := slices.Repeat(again, 3000/len(again))
			for i := range events {
				events[i].Seq, events[i].Time = uint64(i+1), 1795295841000+history.Time(i)
			}
			var export bytes.Buffer
			require.NoError(t, Export(&export, events))
			_, err := decodeIn(memoryBudget{most: memory.least, least: memory.least}, bytes.NewReader(export.Bytes()), Filter{})
			require.ErrorIs(t, err, ErrTooLarge, "%s under a cap", name)
			for _, file := range []io.Reader{packed(t, bytes.NewReader(export.Bytes())), &export} {
				read, err := decodeIn(memory, file, Filter{})
				require.NoError(t, err, name)
				require.Len(t, read, len(events), name)
			}
		}
	})

	t.Run("export that swells gets no more room", func(t *testing.T) {
		const least = 4 << 20
		for name, piece := range bulky {
			_, err := decodeIn(memoryBudget{least: least, most: math.MaxInt64}, packed(t, exportOf(piece, 4*most(t, piece, least))), Filter{})
			require.ErrorIs(t, err, ErrTooLarge, name)
		}
	})

	t.Run("cap of a control group is found", func(t *testing.T) {
		text := func(s string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(s + "\n")} }
		for groups, want := range map[string]int64{"0::/a/b": 1000, "4:memory:/c\n0::/": 2000} {
			require.Equal(t, want, memoryCap(fstest.MapFS{
				"proc/self/cgroup": text(groups), "sys/fs/cgroup/a/b/memory.max": text("max"), "sys/fs/cgroup/a/memory.max": text("1000"),
				"sys/fs/cgroup/memory/c/memory.limit_in_bytes": text("2000"),
			}), groups)
		}
	})

	t.Run("long line is searched once", func(t *testing.T) {
		var s splitter
		line := bytes.Repeat([]byte("x"), 2000)
		advance, _, _ := s.split(line[:1000], false)
		require.Zero(t, advance)
		line[500], line[1000] = '\n', separator // a second search would find the first
		advance, _, _ = s.split(line, false)
		require.Equal(t, 1000, advance)
		advance, _, _ = s.split(line, false)
		require.Equal(t, 501, advance, "the next piece is searched from its start")
	})
}

func packed(t testing.TB, export io.Reader) *bytes.Buffer {
	var out bytes.Buffer
	packer := gzip.NewWriter(&out)
	_, err := io.Copy(packer, export)
	require.NoError(t, errors.Join(err, packer.Close()))
	return &out
}

func TestUTF16KeepsItsPairsAcrossBuffers(t *testing.T) {
	for _, odd := range []string{"", "ü"} {
		text := odd + strings.Repeat("😀", 5000)
		wide, err := binary.Append(nil, binary.BigEndian, utf16.Encode([]rune("\ufeff"+text)))
		require.NoError(t, err)
		read, err := io.ReadAll(plain(bytes.NewReader(wide)))
		require.NoError(t, err)
		require.Equal(t, text, string(read))
	}
}

// BenchmarkReplayUnderACap gives pve-ha-tester 1 GiB of memory, and exports in gzip: one that is just taken, and
// one of eight times that size.
func BenchmarkReplayUnderACap(b *testing.B) {
	dir := b.TempDir()
	out, err := exec.Command("go", "build", "-trimpath", "-o", dir, "pveha/compat/cmd/pve-ha-tester").CombinedOutput()
	require.NoError(b, err, "%s", out)
	failover, err := os.ReadFile("../../testbed/e2e/testdata/failover.history")
	require.NoError(b, err)
	measure := func(name string, piece func(int) string) {
		b.Run(name, func(b *testing.B) {
			count := 16 * most(b, piece, 64<<20)
			replayUnderACap(b, dir, exportOf(piece, count), "taken")
			require.Contains(b, replayUnderACap(b, dir, exportOf(piece, 8*count), "refused"), ErrTooLarge.Error())
		})
	}
	for name, piece := range bulky {
		measure(name, piece)
	}
	measure("failovers", repeated(string(failover)))
}

func replayUnderACap(b *testing.B, dir string, export io.Reader, what string) (complaint string) {
	var file bytes.Buffer
	packer, _ := gzip.NewWriterLevel(&file, gzip.BestSpeed)
	size, err := io.Copy(packer, export)
	require.NoError(b, errors.Join(err, packer.Close(), os.WriteFile(filepath.Join(dir, "export"), file.Bytes(), 0o600)))
	var stderr strings.Builder
	cmd := exec.Command("sh", "-c", "ulimit -d 1048576 && ./pve-ha-tester replay export")
	cmd.Dir, cmd.Stderr = dir, &stderr
	_ = cmd.Run() // most have no round
	require.NotContains(b, stderr.String(), "goroutine")
	usage, _ := cmd.ProcessState.SysUsage().(*syscall.Rusage)
	b.Logf("%s: %d MiB, packed %d KiB: %v of CPU, %d MiB of memory: %.60s", what, size>>20, file.Len()>>10,
		time.Duration(usage.Utime.Nano()+usage.Stime.Nano()).Round(100*time.Millisecond), usage.Maxrss>>10, stderr.String())
	return stderr.String()
}
