// Command pve-ha-simulator runs a simulated cluster that is controlled in the browser.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"pveha/internal/version"
	"pveha/simulator/internal/playground"
)

// name is that of the program in messages. It is installed as pve-ha-go-simulator, because
// the simulator of the Perl stack has this one.
var name = "pve-ha-simulator"

const usage = `usage: %s [--history FILE] [--listen ADDRESS] [--no-browser] [DIR]

Shows a simulated cluster in the browser. DIR is a scenario, a working directory of
the original's simulator, or the directory of an earlier session; it is made when it
is not there, and everything that happens is kept in it. Without it a new directory
is made for a fresh cluster of three nodes and six guests.

  --history FILE     show what happened in a real cluster, from a file of
                     'ha-manager history --export'; a simulation can branch
                     off at any moment of it
  --listen ADDRESS   host and port to listen on (default 127.0.0.1:0: this
                     machine alone, and a free port)
  --no-browser       only print the address
  --version          print the version
`

// Exit statuses.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

func main() {
	name = filepath.Base(os.Args[0])
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

type options struct {
	dir, listen string
	history     string
	browser     bool
}

// run runs the command and returns the exit status.
func run(args []string, stdout, stderr io.Writer) int {
	if version.Answer(name, args, stdout) {
		return exitOK
	}
	opts, err := parse(args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprintf(stdout, usage, name)
		return exitOK
	}
	if err != nil {
		fmt.Fprintf(stderr, "%s: %v (see %[1]s --help)\n", name, err)
		return exitUsage
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := serve(ctx, opts, stdout); err != nil {
		fmt.Fprintln(stderr, name+":", err)
		return exitFailed
	}
	return exitOK
}

func parse(args []string) (options, error) {
	flags := flag.NewFlagSet(name, flag.ContinueOnError)
	flags.SetOutput(io.Discard) // it would print more than one line
	listen := flags.String("listen", "127.0.0.1:0", "")
	var history string
	flags.Func("history", "", func(file string) error {
		if file == "" || history != "" {
			return errors.New("it takes one file")
		}
		history = file
		return nil
	})
	quiet := flags.Bool("no-browser", false, "")
	// Options may also follow the directory.
	var dirs []string
	for len(args) > 0 {
		if err := flags.Parse(args); err != nil {
			return options{}, err
		}
		args = flags.Args()
		if len(args) > 0 {
			dirs, args = append(dirs, args[0]), args[1:]
		}
	}
	if len(dirs) > 1 {
		return options{}, fmt.Errorf("one folder holds the session, not %d", len(dirs))
	}
	if _, _, err := net.SplitHostPort(*listen); err != nil {
		return options{}, fmt.Errorf("--listen wants HOST:PORT: %w", err)
	}
	opts := options{listen: *listen, history: history, browser: !*quiet}
	if len(dirs) == 1 {
		opts.dir = dirs[0]
	}
	return opts, nil
}

// directory returns the directory of the session, and creates it if necessary.
func clusterDir(opts options) (string, error) {
	if opts.dir != "" {
		return opts.dir, os.MkdirAll(opts.dir, 0o755)
	}
	parent := os.Getenv("XDG_STATE_HOME")
	if parent == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("no place for a new session: %w; name a directory", err)
		}
		parent = filepath.Join(home, ".local", "state")
	}
	return playground.MakeDir(filepath.Join(parent, "pve-ha-simulator"), time.Now())
}

// open opens the session. The history comes first, so that a wrong file leaves no new directory.
func open(opts options) (session *playground.Session, dir string, err error) {
	var record *playground.Record
	if opts.history != "" {
		if record, err = playground.OpenRecord(opts.history); err != nil {
			return nil, "", err
		}
	}
	if dir, err = clusterDir(opts); err != nil {
		return nil, "", err
	}
	if session, err = playground.Open(dir); err == nil && record != nil {
		session.Show(record)
	}
	return session, dir, err
}

// serve runs a session and serves its page until the context ends.
func serve(ctx context.Context, opts options, stdout io.Writer) error {
	session, dir, err := open(opts)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", opts.listen)
	if err != nil {
		return errors.Join(err, session.Close())
	}
	host, _, _ := net.SplitHostPort(opts.listen) // parse has checked it
	pages := playground.NewServer(session, names(host)...)
	server := &http.Server{Handler: pages, ReadHeaderTimeout: 10 * time.Second}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	passed := make(chan struct{})
	go func() {
		defer close(passed)
		session.Run(ctx)
	}()
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()

	address := "http://" + address(host, listener.Addr()) + pages.Path()
	fmt.Fprintf(stdout, "The cluster is at %s\nIt is kept in %s; end it with Ctrl-C.\n", address, dir)
	if !loopback(listener.Addr()) {
		fmt.Fprintln(stdout, "Everybody who is told this address and reaches this machine can use it.")
	}
	if opts.browser {
		openBrowser(address)
	}
	select {
	case <-ctx.Done():
	case err = <-served:
	}
	cancel()
	pages.Close()
	<-passed
	last, stop := context.WithTimeout(context.Background(), time.Second)
	defer stop()
	return errors.Join(err, server.Shutdown(last), session.Close())
}

// loopback reports whether an address can only be reached from this machine.
func loopback(listening net.Addr) bool {
	tcp, ok := listening.(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}

// names returns the host names that are accepted if the server can be reached from
// other machines.
func names(host string) []string {
	all := []string{strings.ToLower(host)}
	if own, err := os.Hostname(); err == nil {
		all = append(all, strings.ToLower(own))
	}
	return all
}

// address returns the address of the page for this machine.
func address(host string, listening net.Addr) string {
	_, port, err := net.SplitHostPort(listening.String())
	if err != nil {
		return listening.String()
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "localhost"
	}
	return net.JoinHostPort(host, port)
}

// openBrowser opens the page if there is a desktop. Otherwise the printed address has
// to be enough.
func openBrowser(address string) {
	if os.Getenv("DISPLAY") == "" && os.Getenv("WAYLAND_DISPLAY") == "" {
		return
	}
	cmd := exec.Command("xdg-open", address)
	if cmd.Start() == nil {
		go func() { _ = cmd.Wait() }()
	}
}
