package bed

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"

	"golang.org/x/sys/unix"

	"pveha/pmxcfsio/ipcc"
	"pveha/pmxcfsio/ipcc/qb"
	"pveha/testbed/cfsemu/fusemount"
)

// channel is what a connection from a virtual machine to its relay carries. It is the first byte.
type channel byte

const (
	channelFUSE     channel = iota // the messages between the kernel and the cluster file system
	channelIPC                     // qb.Request and qb.Response as JSON
	channelChanges                 // a byte whenever pmxcfs has written to its database
	channelWatchdog                // the messages to the board
	channelClock                   // requests for the host's time, and the answers
)

const (
	relayAddress = vmOutsideAddress + ":2223"
	// maxFUSEMessage is more than the kernel and the cluster file system send at once.
	maxFUSEMessage = 1 << 20
)

// relay gives a virtual machine what a container gets from its host: the emulated cluster file system, the
// watchdog and the time. [runRelay] is its other end.
type relay struct {
	node    *Node
	changes chan struct{}
}

func newRelay(n *Node) *relay { return &relay{node: n, changes: make(chan struct{}, 1)} }

func (r *relay) noteChange() {
	select {
	case r.changes <- struct{}{}:
	default:
	}
}

// listen serves the virtual machine until its cluster is closed.
func (r *relay) listen() error {
	var listener net.Listener
	err := r.node.inNetwork(func() (err error) {
		listener, err = net.Listen("tcp", relayAddress)
		return err
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	r.node.cluster.extras = append(r.node.cluster.extras, func() error {
		cancel()
		return listener.Close()
	})
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			go func() {
				if err := r.serve(ctx, conn); err != nil && r.node.On() && !r.node.cluster.closing() {
					r.node.cluster.problem(fmt.Errorf("relay of %s: %w", r.node.Name, err))
				}
			}()
		}
	}()
	return nil
}

func (r *relay) serve(ctx context.Context, conn net.Conn) error {
	defer conn.Close()
	var first [1]byte
	if _, err := io.ReadFull(conn, first[:]); err != nil {
		return err
	}
	switch channel(first[0]) {
	case channelFUSE:
		return r.serveFUSE(conn)
	case channelIPC:
		return r.serveIPC(ctx, conn)
	case channelChanges:
		return r.serveChanges(ctx, conn)
	case channelWatchdog:
		r.node.board.read(conn)
	case channelClock:
		return serveClock(conn)
	}
	return nil
}

func (r *relay) serveFUSE(conn net.Conn) error {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	kernel := os.NewFile(uintptr(pair[0]), "FUSE messages")
	defer kernel.Close()
	for _, fd := range pair {
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, 2*maxFUSEMessage); err != nil {
			return errors.Join(err, unix.Close(pair[1]))
		}
	}
	go func() {
		_ = receiveFUSE(kernel, conn)              // it ends with the connection
		_ = unix.Shutdown(pair[0], unix.SHUT_RDWR) // and so do the other two
	}()
	go func() { _ = sendFUSE(conn, kernel) }()
	return fusemount.Serve(r.node.cluster.Files.Node(r.node.Name), pair[1], fusemount.MeasuredCache)
}

// sendFUSE copies messages from a file that returns one with each read to a stream.
func sendFUSE(stream io.Writer, messages io.Reader) error {
	buffer := make([]byte, maxFUSEMessage)
	for {
		size, err := messages.Read(buffer)
		if errors.Is(err, unix.ENOENT) { // the request was interrupted
			continue
		}
		if err != nil {
			return err
		}
		if _, err := stream.Write(buffer[:size]); err != nil {
			return err
		}
	}
}

// receiveFUSE is the opposite of sendFUSE. Every message of FUSE begins with its length.
func receiveFUSE(messages io.Writer, stream io.Reader) error {
	const lengthSize = 4
	buffer := make([]byte, maxFUSEMessage)
	for {
		if _, err := io.ReadFull(stream, buffer[:lengthSize]); err != nil {
			return err
		}
		size := binary.LittleEndian.Uint32(buffer)
		if size < lengthSize || size > maxFUSEMessage {
			return fmt.Errorf("a FUSE message of %d bytes", size)
		}
		if _, err := io.ReadFull(stream, buffer[lengthSize:size]); err != nil {
			return err
		}
		if _, err := messages.Write(buffer[:size]); err != nil && !errors.Is(err, unix.ENOENT) {
			return err
		}
	}
}

func (r *relay) serveIPC(ctx context.Context, conn net.Conn) error {
	var pmxcfs *qb.Conn
	err := r.node.inNetwork(func() (err error) {
		pmxcfs, err = qb.Dial(ctx, qb.DialConfig{Name: ipcc.DefaultName})
		return err
	})
	if err != nil {
		return err
	}
	defer pmxcfs.Close()
	for in, out := json.NewDecoder(conn), json.NewEncoder(conn); ; {
		var request qb.Request
		if err := in.Decode(&request); err != nil {
			return err
		}
		response, err := pmxcfs.Call(ctx, request.ID, request.Payload)
		if err != nil {
			return err
		}
		if err := out.Encode(response); err != nil {
			return err
		}
	}
}

func (r *relay) serveChanges(ctx context.Context, conn net.Conn) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.changes:
			if _, err := conn.Write([]byte{0}); err != nil {
				return err
			}
		}
	}
}
