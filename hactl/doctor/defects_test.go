package doctor

import (
	"encoding/json"
	"time"

	"pveha/node/crashlog"
)

var (
	noDefects   = lrmDefects(crashlog.State{})
	runsReduced = lrmDefects(crashlog.State{Reduced: true})
	partHangs   = lrmDefects(crashlog.State{Failures: []string{"the part 'policies' of pve-ha-lrm on node 'node1' hangs, so it applies no policies"}})
)

func lrmDefects(state crashlog.State) func(*world) {
	state.PID = pid(lrmDaemon)
	text, _ := json.Marshal(state)
	return func(w *world) { w.write("/run/pve-ha-lrm.defects", string(text)) }
}

func crashed(secondsAgo int64, cause string) func(*world) {
	return lrmDefects(crashlog.State{Crashes: []crashlog.Crash{{Time: time.Unix(int64(now)-secondsAgo, 0), Cause: cause}}})
}

func roundsFailed(secondsAgo int64) func(*world) {
	return lrmDefects(crashlog.State{RoundsFailed: time.Unix(int64(now)-secondsAgo, 0)})
}

func stoppedAfterCrash(w *world) {
	w.write("/run/watchdog-mux.sock.lrm", "")
	w.units[lrmDaemon] = "failed enabled"
}

func crashLoop(w *world) {
	var crashes []crashlog.Crash
	for _, ago := range []int64{500, 300, 100} {
		crashes = append(crashes, crashlog.Crash{Time: time.Unix(now-ago, 0)})
	}
	lrmDefects(crashlog.State{Crashes: crashes})(w)
}
