package admin

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/trust"
	"pveha/internal/store"
)

// Backup has no private key. The passwords of fence devices are among its files.
type Backup struct {
	Format int       `json:"format"`
	Made   time.Time `json:"made"`
	etcdstore.Contents
	// With these, a machine finds out whether the cluster still runs. An existing etcd has none.
	Endpoints   []string           `json:"endpoints"`
	Authority   []byte             `json:"authority"` // only its certificate
	Revocations []trust.Revocation `json:"wills"`
}

// The file is a tar archive with gzip, whose checksum finds damage.
const (
	backupFormat   = 1
	backupManifest = "backup.json"
	backupDir      = "files/"
	maxBackupSize  = 64 << 20 // unpacked
)

// Encode returns the file.
func (b Backup) Encode() ([]byte, error) {
	b.Format = backupFormat
	head, err := json.MarshalIndent(b, "", "  ")
	var out bytes.Buffer
	packed := gzip.NewWriter(&out)
	archive := tar.NewWriter(packed)
	add := func(name string, data []byte) {
		errHeader := archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(data)), Mode: 0o600, ModTime: b.Made.Truncate(time.Second)})
		_, errData := archive.Write(data)
		err = errors.Join(err, errHeader, errData)
	}
	add(backupManifest, append(head, '\n'))
	for _, name := range slices.Sorted(maps.Keys(b.Files)) {
		add(backupDir+name, b.Files[name])
	}
	err = errors.Join(err, archive.Close(), packed.Close())
	return out.Bytes(), err
}

// DecodeBackup reads the file, whole or not at all.
func DecodeBackup(from io.Reader) (b Backup, err error) {
	packed, err := gzip.NewReader(from)
	if err != nil {
		return b, errors.New("this is not a file from 'pve-ha-etcd backup'")
	}
	plain, err := io.ReadAll(io.LimitReader(packed, maxBackupSize+1))
	if len(plain) > maxBackupSize {
		return b, fmt.Errorf("a backup has at most %d MiB", maxBackupSize>>20)
	}
	b.Files = map[string][]byte{}
	for archive := tar.NewReader(bytes.NewReader(plain)); err == nil; {
		err = b.readEntry(archive)
	}
	switch {
	case b.Format > backupFormat:
		return b, errors.New("a later release has made this backup: upgrade pve-ha-go-etcd")
	case !errors.Is(err, io.EOF):
		return b, fmt.Errorf("the backup is damaged: %w", err)
	case b.Format != backupFormat || etcdstore.CheckName(b.Cluster) != nil:
		return b, errors.New("this is not a file from 'pve-ha-etcd backup'")
	}
	return b, nil
}

func (b *Backup) readEntry(archive *tar.Reader) error {
	header, err := archive.Next()
	if err != nil {
		return err
	}
	data, err := io.ReadAll(io.LimitReader(archive, store.MaxFileSize+1))
	name, isFile := strings.CutPrefix(header.Name, backupDir)
	switch {
	case err != nil:
		return err
	case header.Name == backupManifest:
		return json.Unmarshal(data, b)
	case !isFile || header.Typeflag == tar.TypeDir:
		return nil
	case !fs.ValidPath(name) || header.Typeflag != tar.TypeReg || len(data) > store.MaxFileSize:
		return fmt.Errorf("%q cannot be a file of a cluster", header.Name)
	}
	b.Files[name] = data
	return nil
}
