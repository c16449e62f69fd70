package historyquery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/node/recorder"
)

// Limits for the answer of a node. An answer that includes files and rounds may take four times as
// long.
var (
	answerTime        = 30 * time.Second
	answerBytes int64 = 256 << 20
)

var nodeName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9-]*$`)

// SSHArguments returns the arguments of ssh that log in to a node. The remote shell interprets any that follow. The host
// key is checked as in PVE/SSHInfo.pm of pve-cluster: under the name of the node, and in its own file if it has one.
func (p Peer) SSHArguments() ([]string, error) {
	if !nodeName.MatchString(p.Name) {
		return nil, errors.New("that is not a valid node name")
	}
	if p.Address == "" {
		return nil, errors.New("its address is not known")
	}
	address, err := netip.ParseAddr(p.Address)
	if err != nil || address.Zone() != "" {
		return nil, fmt.Errorf("%q is no IP address", p.Address)
	}
	args := []string{"-e", "none", "-T", "-o", "BatchMode=yes", "-o", "HostKeyAlias=" + p.Name, "-o", "ConnectTimeout=3"}
	if p.KnownHosts != "" {
		args = append(args, "-o", "UserKnownHostsFile="+p.KnownHosts, "-o", "GlobalKnownHostsFile=none")
	}
	return append(args, "--", "root@"+address.String()), nil
}

// sshArguments returns the arguments of ssh that ask a node for its record.
func sshArguments(p Peer, program string, f recorder.Filter) ([]string, error) {
	args, err := p.SSHArguments()
	if err != nil {
		return nil, err
	}
	args = append(args, program, "history", "--local", "--export", "-")
	return append(args, exportOptions(f)...), nil
}

func exportOptions(f recorder.Filter) (args []string) {
	if f.NoReplay {
		args = append(args, "--brief")
	}
	const layout = "2006-01-02T15:04:05.000Z"
	if f.Since != 0 {
		args = append(args, "--since", f.Since.Time().UTC().Format(layout))
	}
	if f.Until != 0 {
		args = append(args, "--until", f.Until.Time().UTC().Format(layout))
	}
	return args
}

// ask returns the record of another node. The error is a reason for [Unasked].
func (g *gatherer) ask(ctx context.Context, p Peer, f recorder.Filter) ([]history.Event, error) {
	events, err := g.askProgram(ctx, p, "ha-manager", f)
	if errors.Is(err, errPerl) {
		if observed, err := g.askProgram(ctx, p, "pve-ha-observer", f); err == nil {
			return observed, nil
		}
	}
	return events, err
}

var errPerl = platform.NewError("it runs {the Perl stack, or |}a release without history")

func (g *gatherer) askProgram(ctx context.Context, p Peer, program string, f recorder.Filter) ([]history.Event, error) {
	args, err := sshArguments(p, program, f)
	if err != nil {
		return nil, err
	}
	limit := answerTime
	if !f.NoReplay {
		limit *= 4
	}
	limit = cmp.Or(g.timeout, limit)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	type answer struct {
		events []history.Event
		err    error
	}
	answered := make(chan answer, 1)
	go func() {
		events, err := g.Fetch.run(ctx, p, f)
		if errors.Is(err, errors.ErrUnsupported) {
			events, err = runSSH(ctx, args)
		}
		answered <- answer{events, err}
	}()
	select {
	case a := <-answered:
		if a.err == nil || ctx.Err() == nil {
			return a.events, a.err
		}
	case <-ctx.Done(): // do not wait for ssh, which may be blocked on a hung pmxcfs
	}
	return nil, fmt.Errorf("it has not answered within %s: ask for a shorter time with --since", limit)
}

func (fetch Fetch) run(ctx context.Context, p Peer, f recorder.Filter) ([]history.Event, error) {
	if fetch == nil {
		return nil, errors.ErrUnsupported
	}
	out, err := fetch(ctx, p, exportOptions(f))
	if err != nil {
		return nil, err
	}
	defer out.Close()
	limited := &io.LimitedReader{R: out, N: answerBytes}
	events, undecoded := recorder.Decode(limited, recorder.Filter{})
	if _, err := io.Copy(io.Discard, limited); err != nil {
		return nil, fmt.Errorf("its answer has broken off: %w", err)
	}
	if limited.N == 0 {
		return nil, tooLong()
	}
	return events, undecoded
}

func tooLong() error {
	return fmt.Errorf("it has more than %d MiB: ask for a shorter time with --since", answerBytes>>20)
}

func runSSH(ctx context.Context, args []string) ([]history.Event, error) {
	var complaint tail
	cmd := exec.CommandContext(ctx, "ssh", args...)
	cmd.Stderr, cmd.WaitDelay = &complaint, time.Second
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("cannot run ssh: %w", err)
	}
	limited := &io.LimitedReader{R: out, N: answerBytes}
	events, undecoded := recorder.Decode(limited, recorder.Filter{})
	_, _ = io.Copy(io.Discard, limited) // Decode stops early at a newer format
	_ = out.Close()                     // ends ssh if it has more output
	if limited.N == 0 {
		_ = cmd.Process.Kill() // it may have ended
	}
	err = cmd.Wait()
	said := strings.TrimSpace(string(complaint))
	switch {
	case limited.N == 0:
		return nil, tooLong()
	case undecoded == nil && (err == nil || errors.Is(err, exec.ErrWaitDelay)):
		return events, nil
	case errors.Is(undecoded, recorder.ErrTooLarge):
		return nil, undecoded
	case complaint.unknownCommand():
		return nil, errPerl
	case err == nil:
		return nil, errors.New("its answer is no record")
	case said == "":
		return nil, fmt.Errorf("ssh has failed: %w", err)
	}
	return nil, errors.New(strings.TrimSpace(said[strings.LastIndexByte(said, '\n')+1:]))
}

// tail keeps the end of the standard error of ssh and the remote command.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	const size = 16 << 10 // longer than the usage text of ha-manager
	all := append(*t, p...)
	*t = all[max(0, len(all)-size):]
	return len(p), nil
}

// unknownCommand reports whether the remote ha-manager lacks the history command. It inspects the
// error text, because ha-manager and ssh both exit with 255. An IPC error counts too, because only
// an ha-manager without this command contacts pmxcfs first.
func (t *tail) unknownCommand() bool {
	return strings.Contains(string(*t), "unknown command 'ha-manager history'") || strings.Contains(string(*t), "ipcc_send_rec")
}
