package commands

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"pveha/cfgparse"
	"pveha/hactl/cmdline"
	"pveha/hactl/fenceconfig"
)

// maxSettingsInput limits the settings on standard input, in bytes.
const maxSettingsInput = 64 << 10

// readDeviceChange returns the change that a call asks for. It reads the values that are not among the arguments.
func readDeviceChange(ctx context.Context, stdio cmdline.Stdio, p cmdline.Params) (fenceconfig.Change, error) {
	change := fenceconfig.Change{
		Name: p.Get("device"), Agent: p.Get("agent"), Disconnect: cfgparse.SplitList(p.Get("disconnect")), First: p.Flag("first"),
	}
	input := newSettingsInput(stdio)
	node := p.Get("node")
	if node != "" {
		change.Arguments = append(change.Arguments, fenceconfig.Argument{Text: "node=" + node})
	}
	for _, text := range p.Extra {
		argument := fenceconfig.Argument{Text: text, Exposed: true}
		key, value, _ := strings.Cut(text, "=")
		if next, isNode := argument.Node(); isNode {
			node = next
		} else if value == "-" {
			secret, err := input.secret(ctx, key, node)
			if err != nil {
				return change, err
			}
			argument = fenceconfig.Argument{Text: key + "=" + secret}
		}
		change.Arguments = append(change.Arguments, argument)
	}
	if !p.Flag("read-settings") {
		return change, nil
	}
	rest, err := input.rest(ctx)
	change.Arguments = append(change.Arguments, rest...)
	return change, err
}

// settingsInput is the standard input of a command that takes settings of a device.
type settingsInput struct {
	stdio cmdline.Stdio
	lines *bufio.Reader
	size  int // of the lines so far
}

func newSettingsInput(stdio cmdline.Stdio) *settingsInput {
	in := stdio.In
	if in == nil {
		in = strings.NewReader("")
	}
	return &settingsInput{stdio: stdio, lines: bufio.NewReader(io.LimitReader(in, maxSettingsInput+1))}
}

// line returns the next line without its end, or io.EOF.
func (in *settingsInput) line(ctx context.Context) (string, error) {
	var text string
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		text, err = in.lines.ReadString('\n')
	}()
	select {
	case <-done:
	case <-ctx.Done():
		return "", errors.New("interrupted: nothing was changed")
	}
	if errors.Is(err, io.EOF) && text != "" {
		err = nil
	}
	isFirst := in.size == 0
	in.size += len(text)
	if in.size > maxSettingsInput {
		return "", fmt.Errorf("standard input has more than %d bytes", maxSettingsInput)
	}
	if isFirst {
		text = strings.TrimPrefix(text, "\ufeff")
	}
	return strings.TrimSuffix(strings.TrimSuffix(text, "\n"), "\r"), err
}

// secret returns the value for "KEY=-". An empty one is refused, because it would remove the setting.
func (in *settingsInput) secret(ctx context.Context, key, node string) (value string, err error) {
	name := key
	if node != "" {
		name += " of " + node
	}
	if in.stdio.Hidden != nil {
		value, err = in.stdio.Hidden(ctx, in.stdio.Escaped(name)+": ")
	} else {
		value, err = in.line(ctx)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	if value == "" {
		return "", fmt.Errorf("no value was given for %s: type it, or pass it as a line of standard input", name)
	}
	return value, nil
}

// rest returns the settings in the remaining lines.
func (in *settingsInput) rest(ctx context.Context) (arguments []fenceconfig.Argument, _ error) {
	for {
		text, err := in.line(ctx)
		switch {
		case errors.Is(err, io.EOF):
			return arguments, nil
		case err != nil:
			return nil, err
		case text != "":
			arguments = append(arguments, fenceconfig.Argument{Text: text})
		}
	}
}
