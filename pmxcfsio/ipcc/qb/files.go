package qb

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// libqb's names of the rings of a connection.
var directions = [...]string{"request", "response", "event"}

const (
	headSuffix = "-header"
	dataSuffix = "-data"
)

// ringName returns the path of a ring in the directory of its connection, without the suffixes
// of its two files.
func ringName(dir, direction, service string) string {
	return filepath.Join(dir, "qb-"+direction+"-"+service)
}

// createRing makes the two files of a ring for a client, and maps them.
func createRing(name string, maxMessage int, client Peer) (*ring, error) {
	header, err := mapNew(name+headSuffix, ringHeaderSize, client)
	if err != nil {
		return nil, err
	}
	data, err := mapNew(name+dataSuffix, ringBytes(maxMessage), client)
	if err != nil {
		_ = unix.Munmap(header)
		return nil, err
	}
	r := newRing(header, data)
	r.create(name+headSuffix, name+dataSuffix)
	return r, nil
}

// mapNew makes a file that belongs to the client, and maps it. It allocates all of its
// memory, so that a later write cannot fail. After an error the caller removes the whole
// directory.
func mapNew(path string, size int, client Peer) ([]byte, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	fd := int(file.Fd())
	if err := unix.Fallocate(fd, 0, 0, int64(size)); err != nil {
		return nil, &fs.PathError{Op: "allocate", Path: path, Err: err}
	}
	if err := giveTo(file.Chown, client); err != nil {
		return nil, err
	}
	mapping, err := unix.Mmap(fd, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, &fs.PathError{Op: "mmap", Path: path, Err: err}
	}
	return mapping, nil
}

// giveTo makes the client the owner. That needs root, unless the client is the owner
// already.
func giveTo(chown func(uid, gid int) error, client Peer) error {
	if int(client.UID) == os.Geteuid() && int(client.GID) == os.Getegid() {
		return nil
	}
	return chown(int(client.UID), int(client.GID))
}

// openRing maps the files of a ring that a server has made, and joins it. The name is from
// the server.
func openRing(name string, maxMessage int) (*ring, error) {
	header, err := mapExisting(name+headSuffix, ringHeaderSize, ringHeaderSize+unix.Getpagesize())
	if err != nil {
		return nil, err
	}
	data, err := mapExisting(name+dataSuffix, ringBytes(maxMessage), ringBytes(maxMessageLimit))
	if err != nil {
		_ = unix.Munmap(header)
		return nil, err
	}
	r := newRing(header, data)
	if err := catchFault(r.join); err != nil {
		_ = r.unmap()
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return r, nil
}

// mapExisting maps a regular file. It refuses sizes that no ring has.
func mapExisting(path string, least, most int) ([]byte, error) {
	file, err := os.OpenFile(path, os.O_RDWR|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	size := info.Size()
	if !info.Mode().IsRegular() || size%wordSize != 0 || size < int64(least) || size > int64(most) {
		return nil, fmt.Errorf("%w: %s: %v of %d bytes, expected a file of %d", ErrProtocol, path, info.Mode(), size, least)
	}
	mapping, err := unix.Mmap(int(file.Fd()), 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, &fs.PathError{Op: "mmap", Path: path, Err: err}
	}
	return mapping, nil
}

// unmap releases the memory. The ring cannot be used after that.
func (r *ring) unmap() error {
	err := unix.Munmap(r.header)
	if dataErr := unix.Munmap(r.data); err == nil {
		err = dataErr
	}
	return err
}

// createDir makes the directory of a connection. It belongs to the client.
func createDir(shmDir string, server int, client Peer, socket int) (string, error) {
	dir, err := os.MkdirTemp(shmDir, fmt.Sprintf("%s%d-", dirPrefix(server, int(client.PID)), socket))
	if err != nil {
		return "", err
	}
	chown := func(uid, gid int) error { return os.Lchown(dir, uid, gid) }
	if err := giveTo(chown, client); err != nil {
		_ = os.Remove(dir)
		return "", err
	}
	if err := os.Chmod(dir, 0o770); err != nil {
		_ = os.Remove(dir)
		return "", err
	}
	return dir, nil
}

// dirPrefix begins the names of all directories that a server makes for one client.
func dirPrefix(server, client int) string { return fmt.Sprintf("qb-%d-%d-", server, client) }

// removeDir removes the directory of a connection. The other end may have removed all or a
// part of it already. The client can write to it, so symlinks are not followed.
func removeDir(dir, service string) {
	fd, err := unix.Open(dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return
	}
	defer func() { _ = unix.Close(fd) }()
	for _, direction := range directions {
		for _, suffix := range []string{headSuffix, dataSuffix} {
			_ = unix.Unlinkat(fd, filepath.Base(ringName(dir, direction, service)+suffix), 0)
		}
	}
	_ = unix.Rmdir(dir)
}

// removeOrphans removes files that a dead server left from connections with this process.
func removeOrphans(shmDir string, server int, service string) {
	entries, err := os.ReadDir(shmDir)
	if err != nil {
		return
	}
	for _, entry := range entries {
		if entry.IsDir() && strings.HasPrefix(entry.Name(), dirPrefix(server, os.Getpid())) {
			removeDir(filepath.Join(shmDir, entry.Name()), service)
		}
	}
}
