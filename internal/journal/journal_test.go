package journal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/testbed/kit/await"
)

// listenDatagrams simulates the journal: it returns a socket that receives what is sent
// to path.
func listenDatagrams(t *testing.T, path string) *net.UnixConn {
	t.Helper()
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func receive(t *testing.T, conn *net.UnixConn) string {
	t.Helper()
	require.NoError(t, conn.SetReadDeadline(await.Deadline()))
	buffer := make([]byte, 1<<17)
	n, err := conn.Read(buffer)
	require.NoError(t, err)
	return string(buffer[:n])
}

// fields parses journald's native protocol.
func fields(t *testing.T, datagram string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for datagram != "" {
		line, rest, ok := strings.Cut(datagram, "\n")
		require.True(t, ok, "a line without an end: %q", datagram)
		if name, value, ok := strings.Cut(line, "="); ok {
			all[name], datagram = value, rest
			continue
		}
		size := binary.LittleEndian.Uint64([]byte(rest[:8]))
		all[line] = rest[8 : 8+size]
		require.Equal(t, byte('\n'), rest[8+size])
		datagram = rest[8+size+1:]
	}
	return all
}

func TestJournalEntriesHaveFields(t *testing.T) {
	const dir = "." // a short path, as sockets need
	t.Chdir(t.TempDir())
	socket := listenDatagrams(t, dir+"/journal")
	var watched syncBuffer
	j := Open(Config{
		Outputs: []Output{Journald(dir+"/journal", "pve-ha-crm"), Syslog(dir+"/none", "pve-ha-crm"), Lines(failingWriter{t})},
		Copy:    &watched,
	})
	j.Write(Entry{Priority: Err, Text: "a = b\n", Fields: []Field{{"HA_SID", "vm:100"}, {"HA_NODE", "node2"}, {"HA_STATE", ""}}})
	j.Log("two\nlines")
	require.Equal(t, map[string]string{
		"MESSAGE": "a = b", "PRIORITY": "3", "SYSLOG_FACILITY": "3", "SYSLOG_IDENTIFIER": "pve-ha-crm",
		"SYSLOG_PID": fmt.Sprint(os.Getpid()), "HA_SID": "vm:100", "HA_NODE": "node2",
	}, fields(t, receive(t, socket)))
	require.Equal(t, map[string]string{
		"MESSAGE": "two\nlines", "PRIORITY": "6", "SYSLOG_FACILITY": "3", "SYSLOG_IDENTIFIER": "pve-ha-crm",
		"SYSLOG_PID": fmt.Sprint(os.Getpid()),
	}, fields(t, receive(t, socket)))
	j.Close(await.Limit)
	require.Equal(t, "a = b\ntwo\nlines\n", watched.String())
	j.Log("after the end")
	j.Close(time.Second)
}

func TestJournal(t *testing.T) {
	t.Run("without a journal lines go to syslog and then to the fallback", func(t *testing.T) {
		const dir = "." // a short path, as sockets need
		t.Chdir(t.TempDir())
		syslog := listenDatagrams(t, dir+"/log")
		var fallback syncBuffer
		j := Open(Config{Outputs: []Output{
			Journald(dir+"/none", "pve-ha-lrm"), Syslog(dir+"/log", "pve-ha-lrm"), PriorityLines(&fallback),
		}})
		j.Write(Entry{Priority: Warning, Text: "to syslog"})
		require.Regexp(t, `^<28>\w{3} [ \d]\d \d\d:\d\d:\d\d pve-ha-lrm\[\d+\]: to syslog$`, receive(t, syslog))
		require.NoError(t, syslog.Close())
		require.NoError(t, os.RemoveAll(dir+"/log"))
		j.Write(Entry{Priority: Err, Text: "to the\nfallback"})
		socket := func() *net.UnixConn {
			await.True(t, "the fallback gets the lines", func() bool { return fallback.String() != "" })
			return listenDatagrams(t, dir+"/none")
		}()
		j.Log("to the journal that came")
		require.Contains(t, receive(t, socket), "MESSAGE=to the journal that came\n")
		j.Close(await.Limit)
		require.Equal(t, "<3>to the\n<3>fallback\n", fallback.String())
	})

	t.Run("journal that hangs does not block the daemon", func(t *testing.T) {
		const dir = "." // a short path, as sockets need
		t.Chdir(t.TempDir())
		socket := listenDatagrams(t, dir+"/journal")
		j := Open(Config{Outputs: []Output{Journald(dir+"/journal", "x"), Syslog(dir+"/none", "x")}})
		for i := range 3 * maxQueue { // each could wait for a second
			j.Log(fmt.Sprint("line ", i))
		}
		j.Close(100 * time.Millisecond)
		require.Contains(t, receive(t, socket), "MESSAGE=line 0\n")
		require.NoError(t, socket.Close())
		<-j.written
	})

	t.Run("entry fits into a datagram", func(t *testing.T) {
		const dir = "." // a short path, as sockets need
		t.Chdir(t.TempDir())
		socket := listenDatagrams(t, dir+"/journal")
		j := Open(Config{Outputs: []Output{Journald(dir+"/journal", "x"), Syslog(dir+"/none", "x")}})
		j.Log(strings.Repeat("x", 1<<20))
		require.Len(t, fields(t, receive(t, socket))["MESSAGE"], maxText+len("..."))
		j.Close(await.Limit)
	})

	t.Run("writer that blocks does not block the daemon", func(t *testing.T) {
		r, w, err := os.Pipe() // without a reader
		require.NoError(t, err)
		j := Open(Config{Outputs: []Output{Lines(w)}})
		line := strings.Repeat("x", 1023)
		for range 2 * maxQueue {
			j.Log(line)
		}
		j.Close(10 * time.Millisecond)
		got := make(chan string)
		go func() {
			all, _ := io.ReadAll(r)
			got <- string(all)
		}()
		<-j.written
		require.NoError(t, w.Close())
		require.Contains(t, <-got, " messages were left out\n")
	})

	t.Run("writer that fails is replaced and sync comes after the lines", func(t *testing.T) {
		var next syncBuffer
		at := ""
		failing := writerFunc(func([]byte) (int, error) { return 0, unix.EPIPE })
		j := Open(Config{Outputs: []Output{Lines(failing), Lines(&next)}, Sync: func() { at = next.String() }})
		j.Log("last words")
		j.Sync()
		j.Close(await.Limit)
		require.Equal(t, "last words\n", at)
	})
}

func TestLinesThatWereLeftOutAreCounted(t *testing.T) {
	writing, gate := make(chan struct{}, 1), make(chan struct{})
	var fallback syncBuffer
	slow := writerFunc(func(p []byte) (int, error) {
		select {
		case writing <- struct{}{}:
		default:
		}
		<-gate
		return fallback.Write(p)
	})
	j := Open(Config{Outputs: []Output{PriorityLines(slow)}})
	j.Log("first")
	<-writing // so it is no longer in the queue
	for i := range maxQueue + 100 {
		j.Log(fmt.Sprint(i))
	}
	close(gate)
	j.Close(await.Limit)
	text := fallback.String()
	last := fmt.Sprintf("<6>%d\n<4>100 messages were left out\n", maxQueue-1)
	require.True(t, strings.HasSuffix(text, last), text[max(0, len(text)-200):])
	require.Equal(t, 1, strings.Count(text, "left out"))
}

func TestEntriesHaveNoControlCharacters(t *testing.T) {
	var out, copied strings.Builder
	j := Open(Config{Outputs: []Output{PriorityLines(&out)}, Copy: &copied})
	j.Log("agent says \x1b[2J\r\xff\nand more")
	j.Close(await.Limit)
	require.Equal(t, "<6>agent says \\u001b[2J\\u000d\ufffd\n<6>and more\n", out.String())
	require.NotContains(t, copied.String(), "\x1b")
}

type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

type failingWriter struct{ t *testing.T }

func (w failingWriter) Write(p []byte) (int, error) {
	w.t.Errorf("written to the fallback: %q", p)
	return len(p), nil
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
