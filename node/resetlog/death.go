package resetlog

import (
	"slices"
	"strings"

	"pveha/internal/history"
)

// addDeath adds how the daemon ended whose death has let the watchdog expire.
func (l *Log) addDeath(reset *history.Reset) {
	daemon := strings.TrimPrefix(reset.Client, programOf(""))
	if !reset.Died || !slices.Contains([]string{"crm", "lrm"}, daemon) {
		return
	}
	path := recordFile(l.config.Dir, daemon)
	for _, name := range []string{path, aside(path)} { // the other daemon may have renamed it
		if old, err := readJSON[record](name); err == nil && old.Boot == reset.Boot {
			reset.Exited = old.Exited
		}
	}
}
