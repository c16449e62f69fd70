package fenceagent

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"pveha/cfgparse"
)

// Some agents pass secrets to a helper program as arguments, which every user can read in
// /proc. These agents get a placeholder for the secret, and a shell script in place of the
// helper. This wrapper hands the real secret over in another way. Wrappers and secrets are
// files in memory that the agent has open, so only root can read them.

const (
	placeholder = "see-file"
	firstFile   = 3 // descriptor, after standard error
)

// hideSecrets keeps the secrets out of the arguments of the agent's helper programs.
func (in *input) hideSecrets(ctx context.Context) error {
	switch {
	case in.meta.Parameter(ipmitoolPath) != nil:
		return in.wrapIPMITool(ctx)
	case in.meta.Parameter(snmpgetPath) != nil:
		return in.wrapSNMPTools(ctx)
	}
	return nil
}

// takeSecret returns the value that the agent would use for a parameter, or "", and leaves
// the placeholder there. The output of the parameter NAME_script takes precedence.
func (in *input) takeSecret(ctx context.Context, name string) (string, error) {
	secret := in.options[name]
	if script := in.options[name+"_script"]; script != "" {
		result, err := program{path: "/bin/sh", input: func(int) string { return script }}.run(ctx)
		if err == nil && result.status != 0 {
			err = fmt.Errorf("exit status %d", result.status) // its output may have the secret
		}
		if err != nil {
			return "", fmt.Errorf("%s_script: %w", name, err)
		}
		secret = strings.TrimRight(result.stdout, " \t\r\n")
		if secret == "" || strings.Contains(secret, "\n") {
			return "", fmt.Errorf("%s_script must print one line", name)
		}
		delete(in.options, name+"_script")
	}
	if secret != "" {
		in.secrets, in.options[name] = append(in.secrets, secret), placeholder
	}
	return secret, nil
}

// helper is a program that an agent runs.
type helper struct {
	parameter string // the agent parameter that holds the program's path
	pkg       string // the Debian package that contains the program
	prefix    string // prepended to the wrapper's path in the parameter
}

// wrap replaces a helper with a shell script. In it, $helper is the real program, and
// $secrets is a file with the given content.
func (in *input) wrap(h helper, script, secrets string) error {
	p := in.meta.Parameter(h.parameter)
	if p == nil {
		return fmt.Errorf("it has no parameter '%s', so its secrets cannot be hidden", h.parameter)
	}
	path := cmp.Or(in.options[p.Name], p.Content.Default, "/usr/bin/"+strings.TrimSuffix(p.Name, "_path"))
	if _, err := os.Stat(path); err != nil {
		return fmt.Errorf("it needs the package %s: %w", h.pkg, err)
	}
	quoted, err := cfgparse.QuoteWord(path)
	if err != nil {
		return fmt.Errorf("%s: %w", p.Name, err)
	}
	fd, err := in.addFile(secrets)
	if err != nil {
		return err
	}
	// $0 is /proc/AGENT/fd/N.
	in.wrappers[h], err = in.addFile(fmt.Sprintf("#!/bin/sh\nhelper=%s secrets=${0%%/*}/%d\n%s\n", quoted, fd, script))
	return err
}

// addFile creates a file in memory, and returns the descriptor that it has in the agent.
func (in *input) addFile(content string) (int, error) {
	fd, err := unix.MemfdCreate("fence", unix.MFD_CLOEXEC)
	if err != nil {
		return 0, os.NewSyscallError("memfd_create", err)
	}
	f := os.NewFile(uintptr(fd), "file for a fence agent")
	in.files = append(in.files, f)
	_, err = f.WriteString(content)
	return firstFile + len(in.files) - 1, err
}
