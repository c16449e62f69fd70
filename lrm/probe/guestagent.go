package probe

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"pveha/internal/errno"
	"pveha/lrm/health"
)

// delimiter resets the parser of the agent, which answers it with an error. The agent sends it before
// its answer to a sync.
const delimiter = 0xFF

// maxAgentBytes limits what is read from a guest, which may send anything.
const maxAgentBytes = 256 << 10

// askAgent queries whether the guest's file systems are frozen. A frozen agent still answers this query, and unlike
// a ping it leaves no line in the guest's log.
//
// The request is one short write, so the agent never receives only part of it. Like those of Proxmox VE it consists
// of a sync and one command, so the next client can skip the answer if the probe disconnects early. Together with
// an error, [health.Silent] means only that the request was sent.
func askAgent(socket string, id int, limit time.Duration) (health.Answer, error) {
	deadline := time.Now().Add(limit)
	conn, err := dial(socket, deadline)
	if err != nil {
		return health.NotAsked, fmt.Errorf("cannot ask the agent: %w", err)
	}
	defer conn.Close()
	question := fmt.Appendf([]byte{delimiter}, `{"execute":"guest-sync-delimited","arguments":{"id":%d}}`+"\n"+
		`{"execute":"guest-fsfreeze-status"}`+"\n", id)
	if _, err := conn.Write(question); err != nil {
		return health.NotAsked, fmt.Errorf("cannot ask the agent: %w", errno.Plain(err))
	}
	in, heard, synced := bufio.NewReader(io.LimitReader(conn, maxAgentBytes)), false, false
	for {
		line, err := in.ReadBytes('\n')
		heard = heard || len(line) > 0
		switch {
		case err == nil:
		case heard:
			return health.Late, nil
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return health.Silent, fmt.Errorf("cannot ask the agent: %w", errno.Plain(err))
		case time.Since(deadline) > limit:
			return health.Silent, errors.New("this node was too busy to wait for the agent")
		default:
			return health.Silent, nil
		}
		at := bytes.LastIndexByte(line, delimiter)
		var answer struct{ Return, Error json.RawMessage }
		valid := json.Unmarshal(line[at+1:], &answer) == nil
		switch {
		case at >= 0: // everything before our own ID was meant for earlier clients
			synced = valid && string(answer.Return) == fmt.Sprint(id)
		case !synced || !valid:
		case string(answer.Return) == `"thawed"` || answer.Error != nil: // an agent that cannot freeze refuses it
			return health.Answered, nil
		default:
			return health.Frozen, nil
		}
	}
}

// dial connects to the socket of a guest agent. It fails at once if the listen queue is full.
func dial(socket string, deadline time.Time) (net.Conn, error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Net: "unix", Name: socket})
	if err != nil {
		return nil, errno.Plain(err)
	}
	_ = conn.SetDeadline(deadline) // it fails only on a closed connection
	return conn, nil
}
