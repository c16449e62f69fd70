package perllrm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// waits has the guests that are down although their services are started, and tells people of them.
type waits struct {
	env Env
	of  map[ha.SID]ha.Wait // as they are published
	// began is since when each has waited for anything, by the monotonic clock.
	began map[ha.SID]ha.Epoch
	told  map[ha.SID]bool
}

func newWaits(env Env) *waits {
	return &waits{env: env, began: map[ha.SID]ha.Epoch{}, told: map[ha.SID]bool{}}
}

// update takes what guests wait for now, without the times. It notifies once of each wait that lasts, and
// of all such in one message.
func (w *waits) update(current map[ha.SID]ha.Wait) {
	maps.DeleteFunc(w.began, func(sid ha.SID, _ ha.Epoch) bool { return current[sid].For == "" })
	maps.DeleteFunc(w.told, func(sid ha.SID, _ bool) bool { return current[sid].For == "" })
	var long []ha.SID
	var lines []string
	for _, sid := range slices.Sorted(maps.Keys(current)) {
		wait := current[sid]
		if wait.Since = w.of[sid].Since; wait.Since == 0 {
			wait.Since, w.began[sid] = w.env.Now(), w.env.Monotonic()
		}
		if current[sid] = wait; !w.told[sid] && w.env.Monotonic()-w.began[sid] >= ha.LongWait {
			w.told[sid], long = true, append(long, sid)
			lines = append(lines, fmt.Sprintf("%s is not started: it waits %s.", sid, wait))
		}
	}
	if w.of = current; long != nil {
		const named = 3
		w.env.Alert(fmt.Sprintf("%s on %s: down and waiting for %s", ha.Some(long, named), w.env.NodeName(), formatSeconds(ha.LongWait)), strings.Join(lines, "\n"))
	}
}

// waitsNow returns what the started services of a node wait for whose guests are down.
func waitsNow(env Env, services map[ha.SID]*ha.ServiceStatus, tries map[attempt]*unfinishedOrder, after map[ha.SID]ha.SID, holders map[ha.SID]string) map[ha.SID]ha.Wait {
	all := map[ha.SID]ha.Wait{}
	for key, try := range tries {
		if key.state == ha.Started && try.noAPI {
			all[key.sid] = ha.Wait{For: ha.WaitAPI}
		} else if key.state == ha.Started && try.lock != "" {
			all[key.sid] = ha.Wait{For: ha.WaitLock, What: try.lock}
		}
	}
	for sid, node := range holders {
		all[sid] = ha.Wait{For: ha.WaitNode, What: node}
	}
	for sid, other := range after {
		all[sid] = ha.Wait{For: ha.WaitGuest, What: string(other)}
	}
	maps.DeleteFunc(all, func(sid ha.SID, _ ha.Wait) bool {
		if s := services[sid]; s == nil || s.State != ha.Started || s.Node != env.NodeName() {
			return true
		}
		alive, known := env.GuestAlive(sid)
		return alive && known
	})
	return all
}
