package watchdogmux

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/internal/journal"
	"pveha/internal/sdnotify"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/expiry"
	"pveha/watchdogmux/watchdog"
	"pveha/watchdogmux/wdconfig"
)

// Device is a watchdog device as the daemon needs it.
type Device interface {
	Feeder
	Info() watchdog.Info
	SetTimeout(time.Duration) (time.Duration, error)
	// Close closes the device without stopping it. It does nothing after Disarm.
	Close() error
}

// Daemon is the whole multiplexer process. All fields are required, except that the
// zero values of UID, Settings, Drill and Expiry are correct.
type Daemon struct {
	Socket, Marker string
	UID            uint32 // of the only user who may connect: root
	Journal        *journal.Journal
	Settings       wdconfig.Settings
	Drill          drill.Files // zero: the daemon knows nothing of drills
	Expiry         string      // file for the record of package expiry; "": none
	Getenv         func(string) string
	LoadDevice     func() error           // makes sure that the device exists
	OpenDevice     func() (Device, error) // opens the device, which starts it
	Harden         func() error
	Clock          func() time.Duration // since boot, suspend included
	Signals        chan os.Signal       // signals arrive here; Run subscribes to them
}

// Exit codes, the same as those of the C daemon.
const (
	exitOK      = 0
	exitFailure = 1
)

// closeTimeout is how long the daemon may take to write and sync the journal at the
// end. The kernel feeds a device once more when it is closed without being stopped, so
// exiting later would delay the reset.
const closeTimeout = time.Second

// Run runs the daemon and returns its exit code.
func (d *Daemon) Run() int {
	defer d.Journal.Close(closeTimeout)
	if err := d.run(); err != nil {
		for line := range strings.Lines(err.Error()) {
			d.Journal.Log(strings.TrimSuffix(line, "\n"))
		}
		return exitFailure
	}
	return exitOK
}

var errStillActive = errors.New("watchdog active - unable to restart watchdog-mux")

func (d *Daemon) run() error {
	// The marker means that a client has lost its watchdog, so the machine must be
	// reset.
	if _, err := os.Stat(d.Marker); err == nil {
		return errStillActive
	} else if !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot tell whether a watchdog is active: %w", err)
	}
	d.catchSignals()
	listener, err := Activated(d.Getenv, os.Getpid())
	if err != nil {
		return err
	}
	if err := d.LoadDevice(); err != nil {
		return err
	}
	// The device runs from the moment that it is opened, so all that may wait for a disk comes before.
	drills := d.readDrills()
	if err := d.Harden(); err != nil {
		d.Journal.Log(err.Error())
	}
	device, err := d.OpenDevice()
	if err != nil {
		return fmt.Errorf("watchdog %w", err)
	}
	armed, refusal := d.arm(device, drills)
	if refusal != nil && device.Info().NoWayOut != watchdog.Yes {
		return errors.Join(refusal, device.Disarm())
	}
	if refusal == nil && d.Drill.Armed != "" {
		witness := drill.Publish(d.Drill, armed, d.Clock, d.Journal.Log)
		defer witness.Close()
		device = witnessed{device, witness}
	}
	server, err := d.newServer(device, listener, armed.Timeouts, refusal)
	if err != nil {
		return errors.Join(err, device.Disarm())
	}
	defer server.Close()
	if d.Expiry != "" {
		record := expiry.NewWriter(d.Expiry, time.Duration(armed.Reset)*time.Second, d.Journal.Log)
		defer record.Close(closeTimeout)
		server.Expired = record.Leave
	}
	d.serve(server)
	// The kernel feeds a device once more when it is closed. The end of the process would close it
	// only after a write to a hanging disk has returned.
	return errors.Join(refusal, device.Close())
}

// witnessed is a device whose last keep-alive a drill can learn.
type witnessed struct {
	Device
	witness *drill.Witness
}

func (w witnessed) KeepAlive() error { return w.witness.Feed(w.Device.KeepAlive) }

// catchSignals subscribes to the signals of the protocol, and ignores others that would
// end the daemon and thereby reset the machine. One of these is SIGPIPE, which a
// journal that has died would cause.
func (d *Daemon) catchSignals() {
	signal.Ignore(unix.SIGPIPE, unix.SIGQUIT, unix.SIGUSR1, unix.SIGUSR2, unix.SIGALRM, unix.SIGVTALRM)
	signal.Notify(d.Signals, unix.SIGHUP, unix.SIGINT, unix.SIGTERM)
}

// newServer creates the server. If the device was refused but cannot be stopped, the
// server accepts no clients and only feeds the device. Otherwise the machine would
// reset itself again and again.
func (d *Daemon) newServer(device Device, listener *Listener, timeouts ha.Timeouts, refusal error) (*Server, error) {
	if refusal != nil {
		d.Journal.Log(refusal.Error())
		d.Journal.Log("the watchdog cannot be stopped: keeping it alive without accepting clients")
		if listener != nil {
			listener.Close()
			listener = nil
		}
	} else if listener == nil {
		var err error
		if listener, err = Listen(d.Socket); err != nil {
			return nil, err
		}
	}
	notifier, err := sdnotify.New(d.Getenv("NOTIFY_SOCKET"))
	if err != nil {
		d.Journal.Log(fmt.Sprintf("cannot notify systemd: %v", err))
	}
	clients := maxClients()
	return NewServer(ServerConfig{
		Core:       NewCore(CoreConfig{MaxClients: clients, UID: d.UID, Timeouts: timeouts, StopsOnClose: device.Info().StopsOnClose()}),
		MaxClients: clients,
		Device:     device, Listener: listener, Marker: d.Marker, Socket: d.Socket,
		Journal: d.Journal, Notify: notifier, Clock: d.Clock,
	})
}

// ownDescriptors are reserved for the daemon itself: about a dozen that are always
// open, and those needed to sync the journal.
const ownDescriptors = 24

// maxClients leaves enough file descriptors for the daemon itself.
func maxClients() int {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return DefaultMaxClients
	}
	clients := int(min(limit.Cur, DefaultMaxClients+ownDescriptors)) - ownDescriptors
	return max(clients, 2) // for a CRM and an LRM
}

// serve passes on signals until the server ends.
func (d *Daemon) serve(server *Server) {
	var passing sync.WaitGroup
	done := make(chan struct{})
	passing.Go(func() {
		for {
			select {
			case <-done:
				return
			case sig := <-d.Signals:
				if sig == unix.SIGHUP {
					server.Signal(HangupSignal)
				} else {
					server.Signal(Terminate)
				}
			}
		}
	})
	server.Notify.Send("READY=1\nSTATUS=watching")
	server.Run()
	close(done)
	passing.Wait()
}
