package agent

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/fsnotify/fsnotify"

	"pveha/internal/ha"
	"pveha/internal/supervise"
)

const (
	// emptyPollInterval is the time between checks of a container whose control group is empty. It
	// cannot be started again while its monitor still cleans up.
	emptyPollInterval = 100 * time.Millisecond
	// emptyWait is how long these checks continue. If the monitor hangs for longer, only
	// routine checks notice the end of the container.
	emptyWait = time.Minute
)

// errNoGroup means that the control group of a container does not exist.
var errNoGroup = errors.New("no such control group")

// groups watches the control groups of containers.
type groups struct {
	paths Paths
	ended func(ha.SID) // called when a container has ended
	lost  func(ha.SID) // called when the end of a container would not be noticed any more
	files *fsnotify.Watcher
	loops supervise.Group

	mu       sync.Mutex
	guests   map[string]ha.SID // by the events file of the control group
	emptying map[ha.SID]time.Time
	tick     *time.Ticker // stopped while nothing is emptying
}

func watchGroups(paths Paths, ended, lost func(ha.SID)) (*groups, error) {
	files, err := fsnotify.NewWatcher()
	if err != nil {
		return nil, err
	}
	g := &groups{
		paths: paths, ended: ended, lost: lost, files: files,
		guests: map[string]ha.SID{}, emptying: map[ha.SID]time.Time{},
		tick: time.NewTicker(emptyPollInterval),
	}
	g.tick.Stop()
	g.loops.Go(supervise.Guests, g.loop)
	return g, nil
}

// eventsFile returns the file that shows whether a container's control group has processes.
func (g *groups) eventsFile(sid ha.SID) string {
	return filepath.Join(g.paths.Cgroup, "lxc", sid.Name(), "cgroup.events")
}

// Add watches a container.
func (g *groups) Add(sid ha.SID) error {
	file := g.eventsFile(sid)
	g.mu.Lock()
	g.guests[file] = sid
	g.mu.Unlock()
	if err := g.files.Add(file); err != nil {
		g.Remove(sid)
		if errors.Is(err, os.ErrNotExist) {
			err = errNoGroup
		}
		return fmt.Errorf("%s: %w", file, err)
	}
	g.check(file) // it may have ended before the watch
	return nil
}

// Remove stops watching a container, if it is watched.
func (g *groups) Remove(sid ha.SID) {
	file := g.eventsFile(sid)
	g.mu.Lock()
	delete(g.guests, file)
	delete(g.emptying, sid)
	g.mu.Unlock()
	// The kernel has removed the watch of a deleted file.
	_ = g.files.Remove(file)
}

// Close stops watching all containers.
func (g *groups) Close() error {
	err := g.files.Close()
	g.loops.Wait()
	g.tick.Stop()
	return err
}

func (g *groups) loop() {
	for {
		select {
		case event, open := <-g.files.Events:
			if !open {
				return
			}
			g.check(event.Name)
		case _, open := <-g.files.Errors:
			if !open {
				return
			}
			g.checkAll() // events may be lost
		case <-g.tick.C:
			g.checkEmptying()
		}
	}
}

// check checks a control group, and records if it is empty or removed.
func (g *groups) check(file string) {
	populated, err := populated(file)
	if populated || err != nil && !errors.Is(err, os.ErrNotExist) {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	sid, ok := g.guests[file]
	if !ok {
		return
	}
	if _, known := g.emptying[sid]; !known {
		g.emptying[sid] = time.Now()
		g.tick.Reset(emptyPollInterval)
	}
}

func (g *groups) checkAll() {
	g.mu.Lock()
	files := slices.Collect(maps.Keys(g.guests))
	g.mu.Unlock()
	for _, file := range files {
		g.check(file)
	}
}

// checkEmptying checks whether containers with empty control groups have ended.
func (g *groups) checkEmptying() {
	g.mu.Lock()
	emptying := maps.Clone(g.emptying)
	g.mu.Unlock()
	for sid, since := range emptying {
		switch runs, err := g.paths.containerRuns(sid); {
		case err == nil && !runs:
			g.Remove(sid)
			g.ended(sid)
		case time.Since(since) > emptyWait:
			g.Remove(sid)
			g.lost(sid)
		case err == nil:
			g.checkRestarted(sid)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.emptying) == 0 {
		g.tick.Stop()
	}
}

// checkRestarted checks whether the monitor of a container has started it again, in the same or
// a new control group.
func (g *groups) checkRestarted(sid ha.SID) {
	file := g.eventsFile(sid)
	if again, err := populated(file); err != nil || !again || g.files.Add(file) != nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.emptying, sid)
}

// populated reports whether a control group has processes.
func populated(file string) (bool, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return false, err
	}
	lines := bufio.NewScanner(bytes.NewReader(data))
	for lines.Scan() {
		switch lines.Text() {
		case "populated 1":
			return true, nil
		case "populated 0":
			return false, nil
		}
	}
	return false, errors.New(file + " does not tell whether it is populated")
}
