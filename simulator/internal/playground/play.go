package playground

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"maps"
	"strings"

	"pveha/internal/ha"
	"pveha/simulator"
)

// Action is a group of commands that were given at the same time.
type Action struct {
	Rounds   int      `json:"rounds"` // number of rounds begun before
	At       ha.Epoch `json:"at"`
	Commands []string `json:"commands"`
}

// maxTime is the longest session in simulated seconds: a week. It limits how long it
// takes to open the session again.
const maxTime = 7 * 24 * 3600

// play is the cluster of a session. It does not use the real time or any files.
type play struct {
	start   Files
	cluster *simulator.Cluster
	rounds  int  // number of rounds begun
	open    bool // the current round is not over
	began   ha.Epoch
	actions []Action
	history *history
	log     hash.Hash // hash of the log so far
	script  bool      // the command list of the initial scenario is not finished
	ends    bool      // that command list has an explicit end
	limit   ha.Epoch  // end of the session
	halted  string    // why the simulation cannot continue; "" if it can

	lines []simulator.Line // since the last frame
	marks []Mark

	policies policiesView
}

// newPlay begins a session: the first round has begun, and nothing has happened yet.
func newPlay(start Files) (*play, error) {
	files := make(map[string][]byte, len(start)+1)
	for name, data := range start {
		files[name] = data
	}
	if _, ok := files[fileCommands]; !ok {
		files[fileCommands] = []byte("[]")
	}
	scenario, err := simulator.Parse("session", files)
	if err != nil {
		return nil, err
	}
	p := &play{start: start, log: sha256.New(), script: len(scenario.Steps) > 0, ends: scenario.Ends(), limit: maxTime}
	p.cluster, err = simulator.New(scenario, simulator.Options{
		Log: p.log, OnLine: p.onLine, OnChange: p.onChange, OnExecute: p.onExecute, Endless: true,
	})
	if err != nil {
		return nil, err
	}
	p.cluster.Begin()
	p.begin()
	p.history = newHistory(p.frame())
	return p, nil
}

// begin begins a round.
func (p *play) begin() {
	p.rounds++
	p.open = true
	p.began = p.cluster.Now()
	if err := p.cluster.Round(); err != nil {
		p.halted = err.Error()
	}
}

// next ends the round, executes the due commands of the initial scenario, and begins the next
// round. It returns true if the scenario ends here or the simulation cannot continue.
func (p *play) next() (over bool) {
	if p.halted != "" || p.cluster.Now() >= p.limit {
		return true
	}
	if p.open {
		done, err := p.cluster.EndRound()
		p.open = false
		if err != nil {
			p.halted = err.Error()
			return true
		}
		over = done && p.script && p.ends
		p.script = p.script && !done
	}
	p.begin()
	return over || p.halted != ""
}

// execute executes commands at a time within the round, and returns how many. If it
// returns 0, nothing has changed.
func (p *play) execute(at ha.Epoch, commands []simulator.Command) (done int, err error) {
	if p.halted != "" {
		return 0, errors.New(p.halted)
	}
	if err := p.check(commands); err != nil {
		return 0, err
	}
	if p.open {
		p.cluster.CutRound(at)
		p.open = false
	}
	for _, cmd := range commands {
		if err := p.cluster.Check(cmd); err != nil {
			return done, err
		}
		done++
		if err := p.cluster.Execute(cmd, "cmdlist"); err != nil {
			p.halted = err.Error()
			return done, err
		}
	}
	return done, nil
}

// check checks commands as far as possible before the first one is executed. Commands
// for services that an earlier command adds are checked later.
func (p *play) check(commands []simulator.Command) error {
	added := map[ha.SID]bool{}
	for _, cmd := range commands {
		if cmd.Verb == simulator.VerbService && cmd.Action == "add" {
			if added[cmd.SID] {
				return fmt.Errorf("command %q: resource ID '%s' already defined", cmd.Text, cmd.SID)
			}
			added[cmd.SID] = true
		} else if cmd.Verb == simulator.VerbService && added[cmd.SID] {
			continue
		}
		if err := p.cluster.Check(cmd); err != nil {
			return err
		}
	}
	return nil
}

// onExecute records a command. Commands with the same time are put into one action.
func (p *play) onExecute(cmd simulator.Command) {
	p.marks = append(p.marks, Mark{At: p.cluster.Now(), Kind: MarkCommand, Text: cmd.Text})
	if n := len(p.actions); n > 0 && p.actions[n-1].Rounds == p.rounds {
		p.actions[n-1].Commands = append(p.actions[n-1].Commands, cmd.Text)
		return
	}
	p.actions = append(p.actions, Action{Rounds: p.rounds, At: p.cluster.Now(), Commands: []string{cmd.Text}})
}

// replay brings a new session to its saved position: the given number of rounds, with
// the actions that are not in the command list of the start.
func (p *play) replay(actions []Action, rounds int) error {
	for _, a := range actions {
		if err := p.forward(a.Rounds); err != nil {
			return err
		}
		commands, err := parseCommands(a.Commands)
		if err == nil {
			_, err = p.execute(a.At, commands)
		}
		if err == nil && p.cluster.Now() != a.At {
			err = fmt.Errorf("it is %d then", p.cluster.Now())
		}
		if err != nil {
			return fmt.Errorf("commands at %d after %d rounds: %w", a.At, a.Rounds, err)
		}
		p.history.add(p.frame())
	}
	return p.forward(rounds)
}

// forward continues until a number of rounds have begun.
func (p *play) forward(rounds int) error {
	if rounds < p.rounds {
		return fmt.Errorf("round %d comes after round %d", rounds, p.rounds)
	}
	for p.rounds < rounds {
		before := p.rounds
		p.next()
		if p.rounds == before {
			return fmt.Errorf("round %d never comes: the simulation ends at %d with round %d", rounds, p.cluster.Now(), p.rounds)
		}
		p.history.add(p.frame())
	}
	return nil
}

// parseCommands parses commands and rejects those that are only allowed in a scenario.
func parseCommands(texts []string) ([]simulator.Command, error) {
	if len(texts) == 0 {
		return nil, errors.New("no command given")
	}
	commands := make([]simulator.Command, 0, len(texts))
	for _, text := range texts {
		if strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f }) {
			return nil, fmt.Errorf("command %q holds control characters", text)
		}
		cmd, err := simulator.ParseCommand(strings.TrimSpace(text))
		if err != nil {
			return nil, err
		}
		commands = append(commands, cmd)
	}
	return commands, nil
}

// recording returns the session so far as a scenario with its log, and verifies that it
// can be replayed.
func (p *play) recording(now ha.Epoch) (Files, error) {
	if p.halted != "" {
		return nil, fmt.Errorf("the simulation cannot continue (%s): go back before recording it", p.halted)
	}
	files, err := p.scenario(now)
	if err != nil {
		return nil, err
	}
	scenario, err := simulator.Parse("recording", files)
	if err != nil {
		return nil, err
	}
	var log bytes.Buffer
	again, err := simulator.New(scenario, simulator.Options{Log: &log})
	if err != nil {
		return nil, err
	}
	if err := again.Run(); err != nil {
		return nil, err
	}
	native := log.Bytes()[:bytes.LastIndexByte(bytes.TrimSuffix(log.Bytes(), []byte("\n")), '\n')+1]
	if sum := sha256.Sum256(native); !bytes.Equal(sum[:], p.log.Sum(nil)) {
		return nil, errors.New("the recording does not repeat what happened; please report this with the session's directory")
	}
	files[fileLog] = log.Bytes()
	return files, nil
}

// scenario returns the session so far as a scenario.
func (p *play) scenario(now ha.Epoch) (Files, error) {
	now = min(max(now, p.cluster.Now()), p.cluster.RoundEnd())
	if !p.open {
		now = p.cluster.Now()
	}
	files := maps.Clone(p.start)
	delete(files, fileLog)
	commands, err := encodeFiles(map[string]any{fileCommands: p.steps(now)})
	files[fileCommands] = commands[fileCommands]
	return files, err
}

// steps returns the command list of a recording that ends now.
func (p *play) steps(now ha.Epoch) [][]string {
	steps := [][]string{}
	for _, a := range p.actions {
		steps = append(steps, append([]string{fmt.Sprintf("%s %d", simulator.VerbAt, a.At)}, a.Commands...))
	}
	if n := len(p.actions); n > 0 && p.actions[n-1].Rounds == p.rounds {
		steps[n-1] = append(steps[n-1], string(simulator.VerbEnd))
		return steps
	}
	return append(steps, []string{fmt.Sprintf("%s %d", simulator.VerbAt, now), string(simulator.VerbEnd)})
}
