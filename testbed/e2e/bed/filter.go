package bed

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"
)

// Loss is what the switch drops of a node's packets. Unlike with [Cluster.Cut], the link
// stays up. The emulated cluster file system does not notice it.
type Loss []string

// The kinds of loss, by the keys of nft.
var (
	// Sent is a hanging transmit queue: the node still receives.
	Sent = Loss{"iifname"}
	// Everything is both directions.
	Everything = Loss{"iifname", "oifname"}
)

// Drop makes the switch drop packets of the node from the given moment on, and returns
// then. nft is started before, because that takes longer than a test may miss its aim by.
func (n *Node) Drop(loss Loss, from time.Time) error {
	rules := ""
	for _, key := range loss {
		rules += fmt.Sprintf("%s %q drop;", key, n.link())
	}
	return nft(from, "table bridge %s { chain loss { type filter hook forward priority 0; %s }; }\n", n.link(), rules)
}

// Pass ends Drop at the given moment.
func (n *Node) Pass(from time.Time) error { return nft(from, "delete table bridge %s\n", n.link()) }

func nft(at time.Time, format string, args ...any) error {
	command := exec.Command("nice", "-n", "-15", "nft", "-f", "-")
	var said bytes.Buffer
	command.Stdout, command.Stderr = &said, &said
	input, err := command.StdinPipe()
	if err != nil {
		return err
	}
	if err := command.Start(); err != nil {
		return err
	}
	time.Sleep(time.Until(at))
	_, err = io.WriteString(input, fmt.Sprintf(format, args...))
	if err := errors.Join(err, input.Close(), command.Wait()); err != nil {
		return fmt.Errorf("nft of the package nftables: %w: %s", err, strings.TrimSpace(said.String()))
	}
	return nil
}
