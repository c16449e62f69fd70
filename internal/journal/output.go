package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Where journald and syslog listen.
const (
	DefaultSocket       = "/run/systemd/journal/socket"
	DefaultSyslogSocket = "/dev/log"
)

const (
	// sendTimeout is how long an entry waits for a reader whose queue is full. After
	// that it goes to the next output.
	sendTimeout = time.Second
	// facility is the syslog facility for daemons.
	facility = 3
)

// Output is a destination for entries.
type Output interface {
	write(e Entry) error
	close()
}

// Journald returns an output that sends entries with their fields to journald.
// identifier is the name of the daemon, as in syslog.
func Journald(socket, identifier string) Output {
	return newDatagrams(socket, func(e Entry) []byte { return encode(identifier, e) })
}

// Syslog returns an output for any syslog daemon. It sends only the text.
func Syslog(socket, identifier string) Output {
	return newDatagrams(socket, func(e Entry) []byte {
		return fmt.Appendf(nil, "<%d>%s %s[%d]: %s", facility*8+int(e.Priority),
			time.Now().Format(time.Stamp), identifier, os.Getpid(), e.Text)
	})
}

// Lines returns an output that writes to w, one write per entry.
func Lines(w io.Writer) Output { return lines{w, func(e Entry) string { return e.Text + "\n" }} }

// PriorityLines returns an output that writes to w with the priority in front of each
// line ("<6>"), as systemd expects on the standard error of a service.
func PriorityLines(w io.Writer) Output {
	return lines{w, func(e Entry) string {
		priority := fmt.Sprintf("<%d>", e.Priority)
		return priority + strings.ReplaceAll(e.Text, "\n", "\n"+priority) + "\n"
	}}
}

type lines struct {
	to     io.Writer
	format func(Entry) string
}

func (l lines) write(e Entry) error {
	_, err := io.WriteString(l.to, l.format(e))
	return err
}

func (lines) close() {}

// datagrams sends each entry as one datagram to a Unix socket.
type datagrams struct {
	fd     int // -1: not connected
	to     *unix.SockaddrUnix
	encode func(Entry) []byte
	hangs  bool // the queue of the reader was full for the last datagram
}

func newDatagrams(socket string, encode func(Entry) []byte) *datagrams {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		fd = -1
	}
	return &datagrams{fd: fd, to: &unix.SockaddrUnix{Name: socket}, encode: encode}
}

// write waits for a while if the queue of the reader is full. It does not wait again
// until the reader has read something.
func (d *datagrams) write(e Entry) error {
	if d.fd < 0 {
		return unix.EBADF
	}
	datagram := d.encode(e)
	for end := time.Now().Add(sendTimeout); ; {
		err := unix.Sendto(d.fd, datagram, unix.MSG_NOSIGNAL, d.to)
		if !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EINTR) {
			d.hangs = false
			return err
		}
		if d.hangs || time.Now().After(end) {
			d.hangs = true
			return err
		}
		// poll(2) would report room in the queue of the sender, not of the reader.
		time.Sleep(10 * time.Millisecond)
	}
}

func (d *datagrams) close() {
	if d.fd >= 0 {
		_ = unix.Close(d.fd)
	}
}

// encode returns an entry in journald's native protocol.
func encode(identifier string, e Entry) []byte {
	var b bytes.Buffer
	for _, f := range append([]Field{
		{"MESSAGE", e.Text},
		{"PRIORITY", strconv.Itoa(int(e.Priority))},
		{"SYSLOG_FACILITY", strconv.Itoa(facility)},
		{"SYSLOG_IDENTIFIER", identifier},
		{"SYSLOG_PID", strconv.Itoa(os.Getpid())},
	}, e.Fields...) {
		switch {
		case f.Value == "":
		case strings.Contains(f.Value, "\n"):
			b.WriteString(f.Name + "\n")
			_ = binary.Write(&b, binary.LittleEndian, uint64(len(f.Value))) // to memory
			b.WriteString(f.Value + "\n")
		default:
			b.WriteString(f.Name + "=" + f.Value + "\n")
		}
	}
	return b.Bytes()
}
