package etcdstore_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"pveha/internal/store"
	"pveha/testbed/kit/await"
)

// slowMembers count their defragmentations, and those that began during another.
type slowMembers struct {
	etcdserverpb.UnimplementedMaintenanceServer
	busy, done, overlaps atomic.Int32
}

func (*slowMembers) Status(context.Context, *etcdserverpb.StatusRequest) (*etcdserverpb.StatusResponse, error) {
	return &etcdserverpb.StatusResponse{}, nil
}

func (m *slowMembers) Defragment(context.Context, *etcdserverpb.DefragmentRequest) (*etcdserverpb.DefragmentResponse, error) {
	if m.busy.Add(1) > 1 {
		m.overlaps.Add(1)
	}
	time.Sleep(50 * time.Millisecond)
	m.busy.Add(-1)
	m.done.Add(1)
	return &etcdserverpb.DefragmentResponse{}, nil
}

func TestMembersAreDefragmentedOneAtATime(t *testing.T) {
	c, _, one, _ := start(t, 4<<20)
	members, server := &slowMembers{}, grpc.NewServer()
	etcdserverpb.RegisterMaintenanceServer(server, members)
	defer server.Stop()
	var further []string
	for range 2 {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		go func() { _ = server.Serve(listener) }()
		further = append(further, "http://"+listener.Addr().String())
	}
	attendant := c.open("node1", &c.beats, further...).Attendant(nil, c.log.Log)
	await.True(t, "the database is full", func() bool { return one.Write(bg, status, make([]byte, 200_000)) != nil })
	require.ErrorIs(t, attendant.Step(bg), store.ErrFull)
	require.Equal(t, [2]int32{2, 0}, [2]int32{members.done.Load(), members.overlaps.Load()})
}
