package node

import (
	"errors"
	"path"
	"strconv"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// EnsureReplicated is [barrier.Barrier.EnsureReplicated] for the manager status. It returns false if that status is
// missing or corrupt.
func (n *Node) EnsureReplicated() bool {
	raw, err := n.readStatus(store.ManagerStatusFile)
	if err != nil {
		return false
	}
	status, err := n.managerStatus.parsed(raw, parseManagerStatus)
	return err == nil && status.MasterNode != "" && n.Barrier.EnsureReplicated(status.MasterNode)
}

// barrierEnv adapts a node to [barrier.Env].
type barrierEnv struct {
	*Node
	LocalFiles
}

func (e barrierEnv) NewWord() string {
	return strconv.FormatInt(e.clock.Now().UnixNano(), 36) + "-" + strconv.FormatInt(int64(e.clock.Boot()), 36)
}

func (e barrierEnv) StoreStart() (int64, error) {
	versions, err := e.fileVersions()
	return versions.StartTime, err
}

func (e barrierEnv) Write(name string, text []byte) error {
	defer e.MayHang("the write of " + name)()
	err := e.Files.Write(e.Context(), name, text)
	if errors.Is(err, store.ErrAbsent) && e.Files.Mkdir(e.Context(), path.Dir(name)) == nil { // HA has never been used
		err = e.Files.Write(e.Context(), name, text)
	}
	return err
}

func (e barrierEnv) AgentLockStamp(node string) (ha.Epoch, error) {
	return e.Lock(store.AgentLock(node), false).Stamp()
}

func (e barrierEnv) Poll() { e.polls = true }

func (e barrierEnv) ReadValue(node, key string) ([]byte, error) {
	value, err := e.Files.KV(e.Context(), node, key)
	if errors.Is(err, store.ErrAbsent) {
		return nil, nil
	}
	return value, err
}

func (e barrierEnv) SetValue(key string, value []byte) error {
	publisher, ok := e.Files.(store.Publisher)
	if !ok {
		return errors.ErrUnsupported
	}
	return publisher.SetKV(e.Context(), key, value)
}
