package member

import (
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/cfgparse/hacfg"
	"pveha/node/notify"
)

func TestClassifyDisk(t *testing.T) {
	for name, test := range map[string]struct {
		fs         syscall.Statfs_t // in MiB
		last, want hacfg.DiskState
	}{
		"no size":          {},
		"large":            {fs: syscall.Statfs_t{Blocks: 1e6, Bfree: 3000, Bavail: 3000}, want: hacfg.DiskOK},
		"small":            {fs: syscall.Statfs_t{Blocks: 500, Bfree: 200, Bavail: 200}, want: hacfg.DiskLow},
		"above a tenth":    {fs: syscall.Statfs_t{Blocks: 1e4, Bfree: 1100, Bavail: 1100}, want: hacfg.DiskOK},
		"barely recovered": {fs: syscall.Statfs_t{Blocks: 1e4, Bfree: 1100, Bavail: 1100}, last: hacfg.DiskLow, want: hacfg.DiskLow},
		"only the reserve": {fs: syscall.Statfs_t{Blocks: 1e4, Bfree: 500}, want: hacfg.DiskLow},
		"full":             {fs: syscall.Statfs_t{Blocks: 1e4, Bfree: 16}, want: hacfg.DiskFull},
		"no inodes":        {fs: syscall.Statfs_t{Blocks: 1e4, Bfree: 5000, Bavail: 5000, Files: 1e5}, want: hacfg.DiskFull},
	} {
		test.fs.Bsize = 1 << 20
		require.Equal(t, test.want, classifyDisk(&test.fs, test.last), name)
	}
}

func TestAnotherNodeReportsEachLastingChangeOnce(t *testing.T) {
	var sent []string
	var alerters []*alerter
	var members []hacfg.StoreMember
	for _, node := range []string{"a", "b", "c"} {
		members = append(members, hacfg.StoreMember{Name: node, State: hacfg.MemberUp})
		alerters = append(alerters, newAlerter(node, func(m notify.Message) { sent = append(sent, node+": "+m.Summary) }))
	}
	observe := func(times int, state hacfg.MemberState, disk hacfg.DiskState) {
		members[0].State, members[0].Disk = state, disk
		for range times {
			for _, a := range alerters {
				a.observe(members)
			}
		}
	}
	observe(3, hacfg.MemberUp, hacfg.DiskOK)
	observe(1, hacfg.MemberDown, hacfg.DiskOK)
	observe(3, hacfg.MemberUp, hacfg.DiskLow)
	observe(3, hacfg.MemberDown, hacfg.DiskFull)
	observe(3, "", hacfg.DiskFull) // its attendant has restarted
	observe(3, hacfg.MemberUp, hacfg.DiskOK)
	require.Equal(t, []string{
		"b: the etcd member on 'a' has a nearly full disk",
		"b: the etcd member on 'a' is down and has a full disk",
		"b: the etcd member on 'a' is healthy again",
	}, sent)
}

func TestConnectionsOfPeersInheritTheUserTimeout(t *testing.T) {
	listener, err := listenForPeers("127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	peer, err := net.Dial("tcp", listener.Addr().String())
	require.NoError(t, err)
	defer peer.Close()
	conn, err := listener.Accept()
	require.NoError(t, err)
	defer conn.Close()
	socket, err := conn.(peerConn).Conn.(*net.TCPConn).SyscallConn()
	require.NoError(t, err)
	require.NoError(t, socket.Control(func(fd uintptr) {
		timeout, err := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
		require.NoError(t, err)
		require.Positive(t, timeout)
	}))
}
