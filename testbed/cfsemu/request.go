package cfsemu

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"syscall"
)

// IPC is the socket of pmxcfs on a node. It answers requests with the same data and errors.
type IPC struct{ node *Node }

// IPC returns the socket of the node.
func (n *Node) IPC() IPC { return IPC{n} }

// request executes one request. It applies events that are due and injected faults.
func (i IPC) request(name, what string, body func() ([]byte, syscall.Errno)) ([]byte, error) {
	c := i.node.c
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settle()
	if i.node.pmxcfs.ready() != 0 {
		return nil, syscall.ECONNREFUSED
	}
	hit, errno := c.faults.applyFaults(i.node.pmxcfs, OpIPC, strings.TrimSuffix(name+"/"+what, "/"))
	if errno != 0 {
		return nil, errno
	}
	data, errno := body()
	if errno == 0 {
		errno = hit.after
	}
	if errno != 0 {
		return nil, errno
	}
	if hit.limit >= 0 && hit.limit < int64(len(data)) {
		data = data[:hit.limit]
	}
	return data, nil
}

// FSVersion returns the change counters, which is the text of .version.
func (i IPC) FSVersion() ([]byte, error) {
	return i.request("get_fs_version", "", func() ([]byte, syscall.Errno) { return []byte(i.node.pmxcfs.versionText()), 0 })
}

// ClusterInfo returns the members, which is the text of .members.
func (i IPC) ClusterInfo() ([]byte, error) {
	return i.request("get_cluster_info", "", func() ([]byte, syscall.Errno) { return []byte(i.node.pmxcfs.membersText()), 0 })
}

// GuestList returns the guests, which is the text of .vmlist.
func (i IPC) GuestList() ([]byte, error) {
	return i.request("get_guest_list", "", func() ([]byte, syscall.Errno) { return []byte(i.node.pmxcfs.db.vmlistText()), 0 })
}

// SetStatus stores a value in the node's own status and sends it to the others. Empty
// data deletes the value. Keys below "rrd/" are usage data, which ends with a zero
// byte.
func (i IPC) SetStatus(key string, data []byte) error {
	_, err := i.request("set_status", key, func() ([]byte, syscall.Errno) { return nil, i.node.pmxcfs.broadcastStatus(key, data) })
	return err
}

// Status returns a value from a node's status; an empty name means the local node.
func (i IPC) Status(node, key string) ([]byte, error) {
	return i.request("get_status", node+"/"+key, func() ([]byte, syscall.Errno) {
		kv := i.node.pmxcfs.status.kv
		if node != "" && node != i.node.name {
			kv = nil
			if other := i.node.c.Node(node); other != nil {
				kv = i.node.pmxcfs.status.otherKV[other.id]
			}
		}
		e, ok := kv[key]
		if !ok {
			return nil, syscall.ENOENT
		}
		return bytes.Clone(e.data), 0
	})
}

// Config returns the content of a file.
func (i IPC) Config(name string) ([]byte, error) {
	name = strings.TrimLeft(name, "/")
	return i.request("get_config", name, func() ([]byte, syscall.Errno) {
		e := i.node.pmxcfs.db.tree.lookup(name)
		switch {
		case e == nil, e.isDir:
			return nil, syscall.ENOENT
		case e.poisoned():
			i.node.crash()
			return nil, syscall.ENOTCONN
		}
		return bytes.Clone(e.data), 0
	})
}

// Log adds a line to the cluster log.
func (i IPC) Log(user, tag string, pid uint32, priority uint8, text string) error {
	_, err := i.request("log_cluster_msg", tag, func() ([]byte, syscall.Errno) {
		if priority > 7 {
			return nil, 0
		}
		e := i.node.pmxcfs.status.newEntry(user, tag, pid, priority, text)
		i.node.pmxcfs.status.log.insert(e)
		for _, m := range i.node.pmxcfs.peers() {
			m.status.log.insert(e)
		}
		return nil, 0
	})
	return err
}

// ClusterLog returns the newest lines of the cluster log, optionally of one user only.
// A limit of 0 means 50.
func (i IPC) ClusterLog(user string, limit uint32) ([]byte, error) {
	if limit == 0 {
		limit = shownLogEntries
	}
	return i.request("get_cluster_log", user, func() ([]byte, syscall.Errno) {
		return []byte(i.node.pmxcfs.status.log.dump(user, int(limit))), 0
	})
}

// RRDDump returns the usage data, which is the text of .rrd. It ends with a zero byte
// if it was just generated, which happens at most every two seconds.
func (i IPC) RRDDump() ([]byte, error) {
	return i.request("get_rrd_dump", "", func() ([]byte, syscall.Errno) { return []byte(i.node.pmxcfs.status.rrdDump()), 0 })
}

// GuestProperties returns properties from the configuration of one guest, or of all
// guests if the ID is 0, as JSON. ENOENT means that there is no such guest.
func (i IPC) GuestProperties(id uint32, properties ...string) ([]byte, error) {
	return i.request("get_guest_config_properties", strconv.FormatUint(uint64(id), 10), func() ([]byte, syscall.Errno) {
		if id > 0 && id < 100 || len(properties) == 0 {
			return nil, syscall.EINVAL
		}
		if _, ok := i.node.pmxcfs.db.guests.ids[id]; id > 0 && !ok {
			return nil, syscall.ENOENT
		}
		return i.node.pmxcfs.db.guestProperties(id, properties)
	})
}

func (db *database) guestProperties(only uint32, properties []string) ([]byte, syscall.Errno) {
	ids := db.guests.sorted()
	if only > 0 {
		ids = []uint32{only}
	}
	var b bytes.Buffer
	b.WriteString("{\n")
	first := true
	for _, id := range ids {
		e := db.tree.lookup(db.guests.ids[id].confPath(id))
		if e == nil || e.isDir || e.data == nil {
			if only > 0 {
				return nil, syscall.EIO
			}
			continue
		}
		found := findProperties(e.data, properties)
		if found == "" {
			continue
		}
		if !first {
			b.WriteString(",\n")
		}
		first = false
		fmt.Fprintf(&b, "\"%d\":{%s}", id, found)
	}
	b.WriteString("\n}\n")
	return b.Bytes(), 0
}

// findProperties reads the lines "property: value" before the first section, and
// returns the requested ones as members of a JSON object.
func findProperties(conf []byte, properties []string) string {
	values := make([]string, len(properties))
	for line := range strings.SplitSeq(string(conf), "\n") {
		if strings.HasPrefix(line, "[") {
			break
		}
		for i, property := range properties {
			rest, ok := strings.CutPrefix(line, property+":")
			if value := strings.Trim(rest, " \t\n\v\f\r"); ok && value != "" {
				values[i] = value
			}
		}
	}
	var members []string
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	for i, value := range values {
		if value != "" {
			members = append(members, `"`+properties[i]+`": "`+escape.Replace(value)+`"`)
		}
	}
	return strings.Join(members, ",")
}
