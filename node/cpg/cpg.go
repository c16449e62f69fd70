// Package cpg joins and lists the closed process groups of corosync, without libcpg. It sends no messages to a group.
//
// The requests are those of include/corosync/ipc_cpg.h in corosync 3, where every field is aligned to eight bytes.
package cpg

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"slices"
	"syscall"
	"time"

	"pveha/internal/platform"
	"pveha/pmxcfsio/ipcc/qb"
)

// DefaultName is the name of corosync's socket for process groups.
const DefaultName = "cpg"

const (
	requestJoin    = 0
	requestMembers = 3
	resultOK       = 1 // CS_OK

	fieldSize  = 8
	nameSize   = 128           // CPG_MAX_NAME_LENGTH
	memberSize = 3 * fieldSize // node, process and reason

	// listMessage has room for the list of a group, which always has 384 entries.
	listMessage = 16 << 10
	// callTime limits a call. corosync holds requests back while it forms a membership.
	callTime = 2 * time.Second
)

// Client asks the corosync of this node. It connects when needed. Only one goroutine may use it.
type Client struct {
	Name string // of the socket
	conn *qb.Conn
}

// Nodes returns the IDs of the nodes that have a process in a group, sorted. If corosync does not run, there are none.
func (c *Client) Nodes(ctx context.Context, group string) ([]int, error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	if c.conn == nil {
		conn, err := qb.Dial(ctx, qb.DialConfig{Name: c.Name, MaxMessage: listMessage})
		if errors.Is(err, syscall.ECONNREFUSED) {
			return nil, nil
		}
		if err != nil {
			return nil, platform.Errorf("{corosync}: %w", err)
		}
		c.conn = conn
	}
	list, err := call(ctx, c.conn, requestMembers, encodeName(group))
	if err != nil {
		c.Close()
		return nil, err
	}
	return decodeNodes(list)
}

// Join asks corosync to add this process to a group, which takes effect a moment later. The process is a member until
// it closes the result, or until it or corosync ends.
//
// The changes of the group are not read. Their buffer has room for about a thousand.
func (c *Client) Join(ctx context.Context, group string) (io.Closer, error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	conn, err := qb.Dial(ctx, qb.DialConfig{Name: c.Name})
	if err != nil {
		return nil, platform.Errorf("{corosync}: %w", err)
	}
	const flags = 0
	if _, err := call(ctx, conn, requestJoin, slices.Concat(encodeName(group), encodeField(os.Getpid()), encodeField(flags))); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// Close ends the connection of [Client.Nodes].
func (c *Client) Close() {
	if c.conn != nil {
		_ = c.conn.Close() // nothing depends on it
		c.conn = nil
	}
}

func call(ctx context.Context, conn *qb.Conn, request int32, payload []byte) ([]byte, error) {
	response, err := conn.Call(ctx, request, payload)
	if err != nil {
		return nil, platform.Errorf("{corosync}: %w", err)
	}
	if response.Error != resultOK {
		return nil, platform.Errorf("{corosync}: request %d has failed with error %d", request, response.Error)
	}
	return response.Data, nil
}

func encodeField(value int) []byte { return binary.LittleEndian.AppendUint64(nil, uint64(value)) }

func encodeName(group string) []byte {
	name := make([]byte, nameSize)
	length := copy(name, group)
	return append(encodeField(length), name...)
}

var errShortList = platform.NewError("{corosync}: the list of a group is incomplete")

// decodeNodes reads only the first half of each field, because corosync does not initialize the padding.
func decodeNodes(list []byte) (nodes []int, err error) {
	if len(list) < fieldSize {
		return nil, errShortList
	}
	count, members := int(binary.LittleEndian.Uint32(list)), list[fieldSize:]
	if count > len(members)/memberSize {
		return nil, errShortList
	}
	for i := range count {
		nodes = append(nodes, int(binary.LittleEndian.Uint32(members[i*memberSize:])))
	}
	slices.Sort(nodes)
	return slices.Compact(nodes), nil
}
