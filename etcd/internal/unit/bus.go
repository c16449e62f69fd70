package unit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/godbus/dbus/v5"

	"pveha/internal/supervise"
)

// privateSocket lets root reach systemd directly. It is preferred because a machine may have no
// system bus, and because the bus stops before the LRM during a shutdown. systemd sends all its
// signals to every client of this socket. Although systemctl uses the socket, it is not a public
// interface, so the system bus (publicSocket) serves as the fallback.
const (
	privateSocket = "/run/systemd/private"
	publicSocket  = "/run/dbus/system_bus_socket"
)

const (
	managerPath      = "/org/freedesktop/systemd1"
	managerInterface = "org.freedesktop.systemd1.Manager"
	unitInterface    = "org.freedesktop.systemd1.Unit"
	serviceInterface = "org.freedesktop.systemd1.Service"
)

// pingPause is the initial delay between connection attempts, and between the pings on a new
// connection.
const pingPause = 5 * time.Millisecond

// These values are passed to bus.heard in place of a unit name.
const (
	anyUnit = "*" // unit files may have changed
	hungUp  = "!" // the connection has ended
)

// errSilent is wrapped by the error of a call that systemd did not answer.
var errSilent = errors.New("systemd does not answer")

// bus is the connection to systemd. It connects on demand, and reconnects after a disconnect.
type bus struct {
	socket, public string
	marks          marks
	limit          time.Duration
	// heard is called with the name of a previously queried unit when that unit changes, or with
	// anyUnit or hungUp. It must not block.
	heard func(name string)

	dialing sync.Mutex
	conn    *dbus.Conn

	mu    sync.Mutex
	known map[dbus.ObjectPath]*heardOf
}

// heardOf holds the state of a unit as reported by signals.
type heardOf struct {
	name, state string
	result      string // the result of the unit's last job
}

func newBus(cfg *Config, heard func(name string)) *bus {
	socket, public := cfg.Socket, ""
	if socket == "" {
		socket, public = privateSocket, publicSocket
	}
	return &bus{
		socket: socket, public: public, marks: marks(cfg.LockDir), limit: cmp.Or(cfg.Patience, 20*time.Second), heard: heard,
		known: map[dbus.ObjectPath]*heardOf{},
	}
}

func (b *bus) close() {
	b.dialing.Lock()
	defer b.dialing.Unlock()
	if b.conn != nil {
		_ = b.conn.Close() // nothing is buffered
	}
}

// manage calls a method of the manager whose answer is not needed.
func (b *bus) manage(ctx context.Context, method string, args ...any) error {
	_, err := b.call(ctx, managerPath, managerInterface+"."+method, args...)
	return err
}

// call invokes a method, and retries if the connection is lost. The method must therefore be idempotent.
func (b *bus) call(ctx context.Context, object dbus.ObjectPath, method string, args ...any) ([]any, error) {
	ctx, cancel := context.WithTimeout(ctx, b.limit)
	defer cancel()
	for pause := pingPause; ; pause = min(2*pause, time.Second) {
		conn, err := b.connect(ctx)
		if err == nil {
			// Closing the connection is the only way to interrupt a write that blocks on a full
			// socket.
			keep := supervise.OnDone(ctx, supervise.Guests, func() { _ = conn.Close() })
			answer := conn.Object("org.freedesktop.systemd1", object).CallWithContext(ctx, method, 0, args...)
			keep()
			if err = answer.Err; err == nil || errorName(err) != "" {
				return answer.Body, err
			}
			_ = conn.Close()
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, fmt.Errorf("%w at %s - %v", errSilent, b.socket, err) //nolint:errorlint // the cause is only text
		}
	}
}

// absent matches the errors that the bus itself returns when systemd is unreachable.
var absent = regexp.MustCompile(`^org\.freedesktop\.DBus\.Error\.(NoReply|ServiceUnknown|NameHasNoOwner|Disconnected|Time[dD]?[oO]ut|Spawn\..*)$`)

// errorName returns the name of an error that systemd has answered with, or "".
func errorName(err error) string {
	var answer dbus.Error
	if errors.As(err, &answer) && !absent.MatchString(answer.Name) {
		return answer.Name
	}
	return ""
}

func (b *bus) connect(ctx context.Context) (*dbus.Conn, error) {
	b.dialing.Lock()
	defer b.dialing.Unlock()
	if b.conn != nil && b.conn.Connected() {
		return b.conn, nil
	}
	socket, err := new(net.Dialer).DialContext(ctx, "unix", b.socket)
	greet := pingUntilAnswered
	if err != nil && b.public != "" {
		socket, err = new(net.Dialer).DialContext(ctx, "unix", b.public)
		greet = subscribe
	}
	if err != nil {
		return nil, err
	}
	defer supervise.OnDone(ctx, supervise.Guests, func() { _ = socket.Close() })() // the handshake takes no context
	conn, err := dbus.NewConn(socket, dbus.WithSignalHandler(b))
	if err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	if err = conn.Auth(nil); err == nil {
		err = greet(ctx, conn)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	supervise.OnDone(conn.Context(), supervise.Guests, func() { b.heard(hungUp) })
	b.conn = conn
	return conn, nil
}

// subscribe asks the bus for the signals of systemd, and systemd to send them.
func subscribe(ctx context.Context, conn *dbus.Conn) error {
	if err := conn.Hello(); err != nil {
		return err
	}
	if err := conn.AddMatchSignalContext(ctx, dbus.WithMatchSender("org.freedesktop.systemd1")); err != nil {
		return err
	}
	return conn.Object("org.freedesktop.systemd1", managerPath).CallWithContext(ctx, managerInterface+".Subscribe", 0).Err
}

// pingUntilAnswered pings until systemd answers. If systemd reads the first call together with the end of the
// handshake, it may leave that call unprocessed in its buffer until more data arrives.
func pingUntilAnswered(ctx context.Context, conn *dbus.Conn) error {
	for pause := pingPause; ; pause *= 2 {
		try, cancel := context.WithTimeout(ctx, pause)
		err := conn.Object("org.freedesktop.systemd1", managerPath).CallWithContext(try, "org.freedesktop.DBus.Peer.Ping", 0).Err
		cancel()
		switch {
		case err == nil || errorName(err) != "":
			return nil
		case ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded):
			return err
		}
	}
}

// listen subscribes to the changes of a unit, and returns its object path.
func (b *bus) listen(name string) dbus.ObjectPath {
	b.mu.Lock()
	defer b.mu.Unlock()
	object := objectOf(name)
	if b.known[object] == nil {
		b.known[object] = &heardOf{name: name}
	}
	return object
}

// lastResult returns the result of a unit's last job, or "" if no signal has reported one.
func (b *bus) lastResult(name string) string {
	object := b.listen(name)
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.known[object].result
}

// objectOf escapes the name of a unit as sd_bus_path_encode(3) does.
func objectOf(name string) dbus.ObjectPath {
	var label strings.Builder
	for i, c := range []byte(name) {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || i > 0 && c >= '0' && c <= '9' {
			label.WriteByte(c)
		} else {
			fmt.Fprintf(&label, "_%02x", c)
		}
	}
	return dbus.ObjectPath(managerPath + "/unit/" + label.String())
}

// DeliverSignal implements [dbus.SignalHandler]. Querying an unused unit makes systemd load and unload it,
// which emits signals. They are ignored, because each answer would otherwise trigger another query.
func (b *bus) DeliverSignal(_, member string, s *dbus.Signal) {
	switch member {
	case "Reloading", "UnitFilesChanged":
		b.heard(anyUnit)
	case "JobNew", "JobRemoved":
		b.note(objectOf(at[string](s.Body, 2)), func(u *heardOf) bool {
			u.result = at[string](s.Body, 3)
			return true
		})
	case "PropertiesChanged":
		changed := at[map[string]dbus.Variant](s.Body, 1)
		b.note(s.Path, func(u *heardOf) bool {
			old := u.state
			u.state = cmp.Or(property[string](changed, "ActiveState"), old)
			return u.state != old
		})
	}
}

func (b *bus) note(object dbus.ObjectPath, isNews func(*heardOf) bool) {
	b.mu.Lock()
	u := b.known[object]
	news := u != nil && isNews(u)
	b.mu.Unlock()
	if news {
		b.heard(u.name)
	}
}

// at returns element i of a D-Bus message or structure, or the zero value if the element is missing
// or has another type.
func at[T any](values []any, i int) (value T) {
	if i < len(values) {
		value, _ = values[i].(T)
	}
	return value
}

func property[T any](all map[string]dbus.Variant, name string) T {
	value, _ := all[name].Value().(T)
	return value
}

// poke signals a channel of capacity one without blocking.
func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
