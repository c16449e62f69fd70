package simulator

import (
	"fmt"
	"io"
	"strings"

	"pveha/internal/ha"
)

// Names of the simulator itself in the log.
const (
	logHardware = "hardware"
	logCommands = "cmdlist"
	logRunLoop  = "run-loop"
	logBoard    = "board"
	logWatchdog = "watchdog"
)

// oddLevels are messages whose level has a different form in recorded logs: by mistake,
// the Perl LRM passes it with a line break and a tab before the word.
var oddLevels = map[string]string{
	"Restarting LRM in maintenance mode may be delayed until all services are moved": "\n\t    info",
}

// levelWidth is how many characters of a daemon's log level are shown.
const levelWidth = 4

// logAs writes a log line of a daemon. Debug messages are left out.
func (p *process) logAs(level, text string) {
	if level == string(ha.LevelDebug) {
		return
	}
	if odd, ok := oddLevels[text]; ok {
		level = odd
	}
	if len(level) > levelWidth {
		level = level[:levelWidth]
	}
	p.hw.log.write(level, p.now, p.node.name+"/"+p.daemon, text)
}

// journal is the log of a simulation.
type journal struct {
	text   io.Writer  // nil: none
	onLine func(Line) // nil: none
	muted  bool       // log nothing, because the state is only being inspected
}

// Line is one line of the log.
type Line struct {
	At    ha.Epoch
	Level string // four letters at most in lines of daemons
	From  string // NODE/crm, NODE/lrm, or the part of the simulator that logs
	Text  string
}

// String returns the line in the format of the recorded logs.
func (l Line) String() string {
	return fmt.Sprintf("%-5s %5d %12s: %s", l.Level, l.At, l.From, l.Text)
}

func (j *journal) write(level string, at ha.Epoch, from, text string) {
	if j.muted {
		return
	}
	line := Line{At: at, Level: level, From: from, Text: strings.TrimSuffix(text, "\n")}
	if j.onLine != nil {
		j.onLine(line)
	}
	if j.text != nil {
		fmt.Fprintln(j.text, line)
	}
}
