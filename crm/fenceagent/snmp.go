package fenceagent

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// snmpgetPath is a parameter of all agents that use the tools of Net-SNMP.
const snmpgetPath = "snmpget_path"

// snmpSecrets are the secret parameters of these agents, with their names in snmp.conf(5).
var snmpSecrets = []struct{ parameter, directive string }{
	{"community", "defCommunity"}, {"password", "defAuthPassphrase"}, {"snmp_priv_passwd", "defPrivPassphrase"},
}

var snmpEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

const (
	// snmpPrologue removes the options whose value is the placeholder. It then adds a directory to
	// the search path for snmp.conf. In that directory, snmp.conf is a symbolic link to descriptor
	// 9, which holds the secrets.
	snmpPrologue = `
for arg; do
	shift
	if [ "$arg" != ` + placeholder + ` ] && [ "${1-}" != ` + placeholder + ` ]; then set -- "$@" "$arg"; fi
done
exec 9<"$secrets"
export SNMPCONFPATH=/etc/snmp:/usr/share/snmp:/root/.snmp:%s
`
	snmpRun = `exec "$helper" "$@"`
	// From SNMP v2 on, snmpget succeeds for an outlet that does not exist or that the user may
	// not see. The agents take every answer but "on" for "off" (fence-agents 4.12), which
	// would prove a running node dead.
	snmpGet = `answer=$("$helper" "$@")
status=$?
printf '%s\n' "$answer"
case $answer in *"No Such "*) exit 1 ;; esac
exit $status`
)

// wrapSNMPTools gives snmpget, snmpset and snmpwalk their secrets in a configuration file.
func (in *input) wrapSNMPTools(ctx context.Context) (err error) {
	var config strings.Builder
	for _, s := range snmpSecrets {
		secret, err := in.takeSecret(ctx, s.parameter)
		if err != nil {
			return err
		}
		if secret != "" {
			fmt.Fprintf(&config, "%s \"%s\"\n", s.directive, snmpEscaper.Replace(secret))
		}
	}
	// The directory is in memory, so that a full disk does not prevent fencing.
	if in.dir, err = os.MkdirTemp("/dev/shm", "pve-ha-fence-"); err != nil {
		return err
	}
	wrap := func(parameter, script string) error {
		// These agents resolve the links in the path of a program, which fails for a file in memory.
		h := helper{parameter: parameter, pkg: "snmp", prefix: "/bin/sh "}
		return in.wrap(h, fmt.Sprintf(snmpPrologue, in.dir)+script, config.String())
	}
	return cmp.Or(
		os.Symlink("/proc/self/fd/9", filepath.Join(in.dir, "snmp.conf")),
		wrap(snmpgetPath, snmpGet), wrap("snmpset_path", snmpRun), wrap("snmpwalk_path", snmpRun),
	)
}
