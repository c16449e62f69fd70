package packaging

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// systemd evaluates conditions and most paths in process 1. While pmxcfs hangs, it could then neither restart a daemon nor
// reboot the node. Only the arguments of a program may name /etc/pve.
func TestNoUnitMakesSystemdTouchTheClusterFiles(t *testing.T) {
	isArgument := regexp.MustCompile(`^Exec\w+=[-@:+!]*/(usr|bin)/`)
	inCluster := regexp.MustCompile(`/etc/pve(/|\s|$)`)
	var units []string
	for _, pattern := range []string{"*/*.service", "*/*.timer", "*/*.conf", "*/*.path", "*/*.socket"} {
		found, err := filepath.Glob(pattern)
		require.NoError(t, err)
		units = append(units, found...)
	}
	require.Contains(t, units, "drain/pve-ha-drain.service")
	for _, unit := range units {
		text, err := os.ReadFile(unit)
		require.NoError(t, err)
		for line := range strings.Lines(string(text)) {
			if !strings.HasPrefix(line, "#") && !isArgument.MatchString(line) {
				require.NotRegexp(t, inCluster, line, unit)
			}
		}
	}
}
