package pmxcfsio

import "context"

// IPC asks pmxcfs directly, without the mount; *ipcc.Client implements it. Answers are the
// texts of the virtual files. An *ipcc.RequestError is an answer of pmxcfs. After EMSGSIZE, and after
// any other kind of error, the mount is read instead.
type IPC interface {
	// Versions, ClusterInfo, GuestList and Usage are .version, .members,
	// .vmlist and .rrd.
	Versions(ctx context.Context) ([]byte, error)
	ClusterInfo(ctx context.Context) ([]byte, error)
	GuestList(ctx context.Context) ([]byte, error)
	Usage(ctx context.Context) ([]byte, error)
	// Status returns the value that a node published under a name.
	Status(ctx context.Context, node, name string) ([]byte, error)
	// ReadFile returns the content of a file, or ENOENT.
	ReadFile(ctx context.Context, path string) ([]byte, error)
	// GuestProperties returns properties of one guest, or of all guests with ID 0.
	GuestProperties(ctx context.Context, vmid uint32, properties []string) ([]byte, error)
}
