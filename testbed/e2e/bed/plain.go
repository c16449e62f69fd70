package bed

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"
)

// Plain nodes are Debian and nothing else. The software under test brings its own cluster store.

const (
	standInWeb = "web-standin"
	// StandIns is a directory of the node for further names of the test binary.
	StandIns = "/usr/lib/standins/"
)

// WebUnit returns a unit file for a small web service. It answers with the name of its node, and is in
// the ledger under its own name.
func WebUnit(port int) string {
	return fmt.Sprintf("[Service]\nExecStart=%s%s %%n :%d\n[Install]\nWantedBy=multi-user.target\n", StandIns, standInWeb, port)
}

// plainMachine gives a watchdog-mux.service that is installed later the board as its device.
func (l *Layer) plainMachine() error {
	return errors.Join(
		l.base(),
		l.Link("/"+standInProgram, StandIns+standInMux),
		l.Link("/"+standInProgram, StandIns+standInWeb),
		l.Write("etc/systemd/system/watchdog-mux.service.d/board.conf", "[Service]\nExecStart=\nExecStart="+StandIns+standInMux+"\n", 0o644),
	)
}

// StandIn adds a name of the test binary, which its TestMain has to know.
func (l *Layer) StandIn(name string) error { return l.Link("/"+standInProgram, StandIns+name) }

func runWeb(unit, address string) int {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, unix.SIGTERM)
	ledger := &Ledger{dir: sharedInside}
	release, err := ledger.hold(unit)
	if err != nil {
		return complain("%v", err)
	}
	defer release()
	listener, err := net.Listen("tcp", address)
	if err := errors.Join(err, ledger.note(noteStarted, unit)); err != nil {
		return complain("%v", err)
	}
	host, _ := os.Hostname() // the ledger has just had it
	go func() {
		_ = http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { // until the process ends
			_, _ = fmt.Fprintf(w, "Hello from %s\n", host)
		}))
	}()
	<-stop
	if err := ledger.note(noteStopped, unit); err != nil {
		return complain("%v", err)
	}
	return 0
}

// noFiles is the cluster file system of plain nodes.
type noFiles struct{}

func (noFiles) create(*Cluster) error                    { return nil }
func (noFiles) options() []string                        { return []string{"--capability=CAP_NET_ADMIN"} }
func (noFiles) start(_ *Node, container *exec.Cmd) error { return container.Start() }
func (noFiles) powerOn(*Node) error                      { return nil }
func (noFiles) powerLost(*Node)                          {}
func (noFiles) shutDown(*Node)                           {}
func (noFiles) cut(*Node) error                          { return nil }
func (noFiles) mend(*Node) error                         { return nil }
func (noFiles) files(*Node) Files                        { return noFiles{} }
func (noFiles) pause() time.Duration                     { return 250 * time.Millisecond }
func (noFiles) describe(*Node) string                    { return "" }
func (noFiles) close() error                             { return nil }
func (noFiles) Quorate() bool                            { return false }
func (noFiles) Read(string) ([]byte, error)              { return nil, errors.ErrUnsupported }
func (noFiles) Write(string, []byte) error               { return errors.ErrUnsupported }
