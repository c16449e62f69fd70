package fenceagent

import (
	"context"
	"regexp"
	"strings"
)

// StoreDir is the directory of the cluster file system in which ha-manager stores the passwords of devices. Only root
// can read it.
const StoreDir = "priv/ha-fence"

// Passwords are stored only on Proxmox VE, and the script is part of fence.cfg, so it does not depend on the platform.
const (
	storeRoot  = "/etc/pve/"
	readStored = "cat " + storeRoot
)

var storedScript = regexp.MustCompile(`^` + readStored + `(` + StoreDir + `/\w[\w.@-]*)$`)

// ScriptFor returns the value of a parameter such as password_script that reads a file in [StoreDir].
func ScriptFor(file string) string { return readStored + file }

// StoredFile is the inverse of [ScriptFor]. It returns "" for any other script.
func StoredFile(script string) string {
	found := storedScript.FindStringSubmatch(script)
	if found == nil {
		return ""
	}
	return found[1]
}

// storedSecrets returns the stored passwords that the agent has read by itself, so that they can be removed from its
// messages.
func (in *input) storedSecrets(ctx context.Context) (secrets []string) {
	for _, script := range in.options {
		if StoredFile(script) == "" {
			continue
		}
		result, _ := program{path: "/bin/sh", input: func(int) string { return script }}.run(ctx) // then the agent could not read it either
		secrets = append(secrets, strings.TrimSpace(result.stdout))
	}
	return secrets
}
