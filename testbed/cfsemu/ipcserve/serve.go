// Package ipcserve serves pmxcfs's IPC for an emulated cluster: one abstract socket for
// each node, with the same requests, permissions and errors as the Perl stack.
package ipcserve

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"pveha/pmxcfsio/ipcc"
	"pveha/testbed/cfsemu"
	"pveha/testbed/cfsemu/nsthread"
)

// NodeMark is replaced by the name of the node in the patterns of a [Config].
const NodeMark = "{node}"

// Config sets where the nodes listen.
type Config struct {
	// Name is the pattern for the names of the abstract sockets, such as "pve2-{node}".
	// It can be without the mark if each node has its own network namespace.
	Name string
	// ShmDir is the directory for the shared memory. Clients must see the same files under
	// the same path. The default is /dev/shm.
	ShmDir string
	// RestartFlag is the pattern for the path of a file that tells clients that pmxcfs
	// was stopped cleanly and may be back within seconds. Empty: no such file.
	RestartFlag string
	// NetNS has the path of a network namespace for each node to listen in, such as
	// /run/netns/node1. Other nodes use the namespace of this process. In a separate
	// namespace the socket of a node has the same name as that of pmxcfs, pve2.
	NetNS map[string]string
}

func (cfg Config) forNode(pattern, node string) string {
	return strings.ReplaceAll(pattern, NodeMark, node)
}

// Servers are the IPC servers of a cluster.
type Servers struct {
	cfg   Config
	nodes map[string]*nodeServer
}

// Serve listens for every running node. From then on it follows stops, crashes and
// starts of pmxcfs.
func Serve(c *cfsemu.Cluster, cfg Config) (*Servers, error) {
	s := &Servers{cfg: cfg, nodes: map[string]*nodeServer{}}
	for _, n := range c.Nodes() {
		node := &nodeServer{
			node: n, name: cfg.forNode(cfg.Name, n.Name()), shmDir: cfg.ShmDir,
			flag: cfg.forNode(cfg.RestartFlag, n.Name()), netNS: cfg.NetNS[n.Name()],
		}
		s.nodes[n.Name()] = node
		if err := n.Attach(node); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	return s, nil
}

// Name returns the name of a node's socket.
func (s *Servers) Name(node string) string {
	if n := s.nodes[node]; n != nil {
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.socket()
	}
	return ""
}

// Enter moves the server of a node to another network namespace, and keeps the
// namespace open until the next move; an empty path means the namespace of this
// process. Clients have to connect again.
func (s *Servers) Enter(node, netNS string) error {
	n := s.nodes[node]
	if n == nil {
		return fmt.Errorf("no node is named %q", node)
	}
	n.mu.Lock()
	running := n.server != nil
	n.mu.Unlock()
	if err := n.Stopped(false); err != nil {
		return err
	}
	if err := n.hold(netNS); err != nil || !running {
		return err
	}
	return n.Started()
}

// hold keeps a network namespace open for all later starts, even if the process that
// named it ends.
func (s *nodeServer) hold(netNS string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held != nil {
		_ = s.held.Close()
		s.held = nil
	}
	s.netNS = ""
	if netNS == "" {
		return nil
	}
	file, err := os.Open(netNS)
	if err != nil {
		return fmt.Errorf("network namespace %s: %w", netNS, err)
	}
	s.held, s.netNS = file, fmt.Sprintf("/proc/self/fd/%d", file.Fd())
	return nil
}

// RestartFlag returns the path of a node's restart flag, or "".
func (s *Servers) RestartFlag(node string) string { return s.cfg.forNode(s.cfg.RestartFlag, node) }

// Close ends all servers and removes their restart flags. After that clients get
// ECONNREFUSED.
func (s *Servers) Close() error {
	var first error
	for _, n := range s.nodes {
		if err := n.Stopped(false); err != nil && first == nil {
			first = err
		}
		if err := n.hold(""); err != nil && first == nil {
			first = err
		}
		if n.flag != "" {
			_ = os.Remove(n.flag) // usually it does not exist
		}
	}
	return first
}

// nodeServer is the IPC of one node; it is a cfsemu.Frontend.
type nodeServer struct {
	node                      *cfsemu.Node
	name, shmDir, flag, netNS string

	mu     sync.Mutex
	held   *os.File // the open namespace of netNS
	server *ipcc.Server
	served chan error
}

// socket returns the name of the socket.
func (s *nodeServer) socket() string {
	if s.netNS != "" {
		return ipcc.DefaultName
	}
	return s.name
}

// Started implements cfsemu.Frontend.
func (s *nodeServer) Started() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := inNetNS(s.netNS, s.listen)
	if err != nil {
		return fmt.Errorf("IPC of %s: %w", s.node.Name(), err)
	}
	s.served = make(chan error, 1)
	server, served := s.server, s.served
	go func() { served <- server.Run(context.Background()) }()
	if s.flag != "" {
		_ = os.Remove(s.flag) // exists only if pmxcfs was stopped
	}
	return nil
}

// releaseTime is how long the name of a closed socket may stay in use.
const releaseTime = 30 * time.Second

// listen takes the name of the socket. After a restart it may have to wait: a child that
// this process was starting has a copy of the old socket until it executes its program.
func (s *nodeServer) listen() (err error) {
	for end := time.Now().Add(releaseTime); ; time.Sleep(time.Millisecond) {
		s.server, err = ipcc.Listen(ipcc.ServerConfig{
			Name: s.socket(), ShmDir: s.shmDir, ReadOnlyGroup: cfsemu.GroupID, Handler: handler{s.node.IPC()},
		})
		if restart := s.served != nil; !restart || !errors.Is(err, syscall.EADDRINUSE) || time.Now().After(end) {
			return err
		}
	}
}

// Stopped implements cfsemu.Frontend.
func (s *nodeServer) Stopped(clean bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.server == nil {
		return nil
	}
	if clean && s.flag != "" {
		if err := makeFlag(s.flag); err != nil {
			return err
		}
	}
	err := s.server.Close()
	if runErr := <-s.served; err == nil {
		err = runErr
	}
	s.server = nil
	return err
}

// makeFlag creates the restart flag.
func makeFlag(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o440)
	if err != nil {
		return err
	}
	if err := file.Chown(0, cfsemu.GroupID); err != nil {
		return errors.Join(err, file.Close())
	}
	return file.Close()
}

// inNetNS runs action in the network namespace at path; empty means the current one.
func inNetNS(path string, action func() error) error {
	if path == "" {
		return action()
	}
	namespace, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("network namespace %s: %w", path, err)
	}
	defer namespace.Close()
	return nsthread.Run(namespace, nsthread.Network, action)
}
