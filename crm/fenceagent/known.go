package fenceagent

import (
	"context"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/internal/supervise"
)

// patience is how long [Runner.Known] waits for agents that it has not seen before.
const patience = 2 * time.Second

// Known reviews the devices whose agent metadata is available. It requests the metadata once per
// agent version, in the background until ctx is done, and waits only briefly for it. Devices
// without metadata remain usable for now, because [Runner.Start] checks a device again before
// running its agent.
func (r *Runner) Known(ctx context.Context, f *hacfg.Fence) Review {
	wait, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return Check(f, func(agent string) (*Metadata, error) { return r.soon(ctx, agent, wait.Done()), nil })
}

// soon returns the metadata of an agent, or nil. On the first request for an agent version, it
// waits until the metadata arrives or over is closed.
func (r *Runner) soon(ctx context.Context, agent string, over <-chan struct{}) *Metadata {
	version, err := r.find(agent)
	if err != nil {
		return nil
	}
	if _, asked := r.asked.LoadOrStore(version, true); !asked {
		done := make(chan struct{})
		r.running.Go(supervise.FenceAgents, func() {
			defer close(done)
			_, _ = r.Describe(ctx, agent) // a call of the agent asks again, and reports the error
		})
		select {
		case <-done:
		case <-over:
		}
	}
	return r.cached(version)
}

func (r *Runner) cached(version installed) *Metadata {
	known, _ := r.described.Load(version)
	m, _ := known.(*Metadata)
	return m
}

// permit returns an error unless a call belongs to a usable device. "On" is always permitted: it
// only undoes an "off".
func (r *Runner) permit(ctx context.Context, f *hacfg.Fence, call fence.Call) error {
	if call.Action == fence.On {
		return nil
	}
	own, err := r.Describe(ctx, call.Agent)
	if err != nil {
		return err
	}
	// Use only cached metadata for the other agents, so that a hanging one cannot delay this call.
	review := Check(f, func(agent string) (*Metadata, error) {
		if agent == call.Agent {
			return own, nil
		}
		version, _ := r.find(agent) // one that is not installed is not known
		return r.cached(version), nil
	})
	return review.refuses(f, call.Node, call.FenceCommand)
}
