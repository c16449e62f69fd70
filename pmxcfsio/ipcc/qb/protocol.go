package qb

import (
	"errors"
	"math"
)

// DefaultMaxMessage is the size of the largest message in bytes, unless a client asks for
// another one.
const DefaultMaxMessage = 8192 * 128

// DefaultShmDir is the directory where libqb keeps the files of its rings.
const DefaultShmDir = "/dev/shm"

// Errors of a connection, for errors.Is. It also finds the errno, if there is one.
var (
	// ErrTimeout: the context ended before the answer came. It wraps the error of the
	// context.
	ErrTimeout = errors.New("no answer in time")
	// ErrProtocol: the other end violated the protocol, for example by wrong sizes or
	// offsets.
	ErrProtocol = errors.New("protocol violated")
	// ErrDisconnected: the other end has closed the connection or is dead.
	ErrDisconnected = errors.New("disconnected")
	// ErrRefused: the server does not serve this user, or runs as a user that the client
	// does not accept.
	ErrRefused = errors.New("connection refused by the server's rules")
	// ErrTooLarge: the message is larger than the connection allows.
	ErrTooLarge = errors.New("message too large")
)

// Peer is the process at the other end of a connection, as the kernel reports it.
type Peer struct {
	PID int32
	UID uint32
	GID uint32
}

// Response is the answer of a server. Error is 0 or a negative errno.
type Response struct {
	Error int32
	Data  []byte
}

// maxMessageLimit limits how much memory one end can make the other map. The size in the
// handshake is any 32-bit number.
const maxMessageLimit = 64 << 20

// Sizes of the headers before each message: id, size and, in a response,
// error, each a 32-bit number in 8 bytes.
const (
	requestHeaderSize  = 16
	responseHeaderSize = 24
)

// IDs of the handshake and of the end of a connection. A request must not have them.
const (
	authenticate = -1
	disconnect   = -3
)

// shmTransport is libqb's number of the shared memory transport. It has others, which this
// package does not implement.
const shmTransport = 1

const maxInt32 = math.MaxInt32
