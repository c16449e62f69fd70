package proxmox

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"pveha/crm/fencecheck"
)

// QueryDevices has another node ask the fence devices. The settings may contain passwords, so they go to its standard input.
func (n Nodes) QueryDevices(ctx context.Context, node string, batch *fencecheck.Batch) ([]*fencecheck.Reply, error) {
	input, err := json.Marshal(batch)
	if err != nil {
		return nil, err
	}
	limit := answerTime + fencecheck.MaxFailures*time.Duration(batch.Timeout)*time.Second
	out, err := n.RunWith(ctx, node, []string{"ha-manager", "fence", "agent", "query"}, bytes.NewReader(input), limit)
	if err != nil {
		return nil, err
	}
	var replies []*fencecheck.Reply
	if err := json.Unmarshal([]byte(lastLine(out)), &replies); err != nil || len(replies) != len(batch.Queries) {
		return nil, fmt.Errorf("its answer cannot be understood: %.80q", lastLine(out))
	}
	return replies, nil
}

// PowerOff orders a node to shut down, unless it has another boot ID by now. The order may have arrived even if the call fails.
func (n Nodes) PowerOff(ctx context.Context, node, bootID string) error {
	return n.endBoot(ctx, node, bootID, "poweroff")
}
