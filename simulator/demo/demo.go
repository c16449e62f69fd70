package demo

import (
	"fmt"
	"io"
	"time"

	"pveha/internal/ha"
	"pveha/simulator"
)

const (
	// busyPause and quietPause are how long a round is shown: one in which something
	// happened, and one in which nothing did.
	busyPause  = 600 * time.Millisecond
	quietPause = 100 * time.Millisecond
	// quietStep is the simulated time between two pictures while nothing happens, in seconds.
	quietStep = 20
	// maxPauses limits the total time of all pauses.
	maxPauses = 45 * time.Second
)

// Config configures the demo.
type Config struct {
	Title    string
	Scenario *simulator.Scenario
	Out      io.Writer

	// Width and Height are the size of the terminal. If they are zero or too small for
	// a picture, Out receives plain lines without pauses.
	Width, Height int
	Colour        bool
	Sleep         func(time.Duration)
}

// Run runs the scenario and shows it.
func Run(cfg Config) error {
	p := player{Config: cfg, live: cfg.Width >= leastWidth && cfg.Height >= leastHeight}
	p.screen = &screen{title: cfg.Title, width: cfg.Width, height: cfg.Height, colour: cfg.Colour}
	var err error
	if p.cluster, err = simulator.New(cfg.Scenario, simulator.Options{OnLine: p.line, RealDelays: true}); err != nil {
		return err
	}
	if p.live {
		fmt.Fprint(cfg.Out, ansiClear)
	} else {
		fmt.Fprintln(cfg.Out, cfg.Title)
	}
	if err := p.play(); err != nil {
		return err
	}
	if !p.live {
		fmt.Fprintln(cfg.Out)
		for _, r := range p.screen.table(p.cluster.View(), "")[3:] {
			fmt.Fprintln(cfg.Out, r.text)
		}
	}
	fmt.Fprintln(cfg.Out)
	p.times.print(cfg.Out)
	return nil
}

// player shows a running cluster.
type player struct {
	Config
	live    bool
	cluster *simulator.Cluster
	screen  *screen
	times   timeline
	lines   int // number of log lines
}

// line handles a line of the log.
func (p *player) line(l simulator.Line) {
	p.lines++
	p.times.note(l)
	if p.live {
		p.screen.add(l)
	} else {
		fmt.Fprintln(p.Out, l)
	}
}

func (p *player) play() error {
	var paused time.Duration
	var shown ha.Epoch // the simulated time of the last picture
	for {
		before := p.lines
		done, err := p.cluster.Loop()
		if err != nil {
			return err
		}
		if !p.live {
			if done {
				return nil
			}
			continue
		}
		v := p.cluster.View()
		pause := quietPause
		switch {
		case p.lines > before:
			pause = busyPause
		case !done && v.Now.Sub(shown) < quietStep:
			continue
		}
		shown = v.Now
		fmt.Fprint(p.Out, p.screen.frame(v, p.times.news(v.Now), done))
		if done {
			return nil
		}
		if paused < maxPauses {
			paused += pause
			p.Sleep(pause)
		}
	}
}
