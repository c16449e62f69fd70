package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"pveha/etcd/internal/etcdstore"
)

// ErrNotJoined means that there are no settings.
var ErrNotJoined = errors.New("this machine is in no cluster: run 'pve-ha-etcd init' or 'pve-ha-etcd join TOKEN'")

// Settings are those of one node.
type Settings struct {
	Place   Place
	Node    string
	Address netip.Addr
	Witness bool // it votes, and runs no daemon of the HA stack

	// Of the embedded member.
	ClientPort, PeerPort, JoinPort uint16
	Quota                          int64 // in bytes

	// Of an existing etcd. Without endpoints the member is embedded.
	Outside           []string
	CACert, Cert, Key string
	Prefix            string
}

// New returns the defaults.
func New(p Place) *Settings {
	return &Settings{Place: p, ClientPort: 2379, PeerPort: 2380, JoinPort: 2382, Quota: 256 << 20}
}

// Embedded reports whether the node runs a member of etcd.
func (s *Settings) Embedded() bool { return len(s.Outside) == 0 }

// Load reads the settings of a machine with this name.
func (p Place) Load(host string) (*Settings, error) {
	raw, err := os.ReadFile(p.File())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, ErrNotJoined
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("only root can use the cluster: %w", err)
	case err != nil:
		return nil, err
	}
	s, seen := New(p), map[string]int{}
	for i, line := range strings.Split(strings.TrimPrefix(string(raw), "\ufeff"), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		key, value, found := strings.Cut(line, ":")
		key = strings.TrimSpace(key)
		switch {
		case !found:
			err = fmt.Errorf("%q is not of the form 'key: value'", line)
		case seen[key] != 0:
			err = fmt.Errorf("'%s' is set in line %d already", key, seen[key])
		default:
			err = s.Set(key, strings.TrimSpace(value))
		}
		if err != nil {
			return nil, fmt.Errorf("%s line %d: %w", p.File(), i+1, err)
		}
		seen[key] = i + 1
	}
	if err := s.Check(); err != nil {
		return nil, fmt.Errorf("%s: %w", p.File(), err)
	}
	if s.Node != host {
		return nil, fmt.Errorf("%s line %d: this machine has joined as '%s', and is called '%s' now: give it its name back",
			p.File(), seen["node"], s.Node, host)
	}
	return s, nil
}

// Set takes a line of the file, or the option of the same name.
func (s *Settings) Set(key, value string) (err error) {
	switch key {
	case "node":
		s.Node, err = value, etcdstore.CheckName(value)
	case "address":
		s.Address, err = parseAddress(value)
	case "witness":
		s.Witness = value == "1"
		if value != "0" && value != "1" {
			err = fmt.Errorf("%q is neither 0 nor 1", value)
		}
	case "client-port":
		s.ClientPort, err = parsePort(value)
	case "peer-port":
		s.PeerPort, err = parsePort(value)
	case "join-port":
		s.JoinPort, err = parsePort(value)
	case "quota":
		s.Quota, err = parseSize(value)
	case "endpoints":
		s.Outside, err = parseEndpoints(value)
	case "cacert":
		s.CACert, err = value, checkPath(value)
	case "cert":
		s.Cert, err = value, checkPath(value)
	case "key":
		s.Key, err = value, checkPath(value)
	case "prefix":
		s.Prefix = value
		if !strings.HasSuffix(value, "/") || strings.ContainsAny(value, " \t\r\n") {
			err = fmt.Errorf("%q has to be one word that ends with a slash", value)
		}
	default:
		return fmt.Errorf("there is no setting %q", key)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	return nil
}

// Check returns an error if settings are missing, or do not fit together.
func (s *Settings) Check() error {
	switch {
	case s.Node == "":
		return errors.New("'node' is missing")
	case !s.Address.IsValid():
		return errors.New("'address' is missing")
	case s.ClientPort == s.PeerPort || s.ClientPort == s.JoinPort || s.PeerPort == s.JoinPort:
		return errors.New("'client-port', 'peer-port' and 'join-port' have to differ")
	case s.Embedded() && cmp.Or(s.CACert, s.Cert, s.Key, s.Prefix) != "":
		return errors.New("'cacert', 'cert', 'key' and 'prefix' are for an existing etcd, and need 'endpoints'")
	case !s.Embedded() && s.Witness:
		return errors.New("an existing etcd has its own votes, and needs no witness")
	case !s.Embedded() && s.encrypted() && (s.CACert == "" || s.Cert == "" || s.Key == ""):
		return errors.New("endpoints with https need 'cacert', 'cert' and 'key'")
	}
	return nil
}

// Save writes the file.
func (s *Settings) Save() error {
	text := fmt.Sprintf("# This node of the HA cluster: see pve-ha-etcd(8).\nnode: %s\naddress: %s\n", s.Node, s.Address)
	if s.Embedded() {
		text += fmt.Sprintf("client-port: %d\npeer-port: %d\njoin-port: %d\n", s.ClientPort, s.PeerPort, s.JoinPort)
	}
	if s.Witness {
		text += "witness: 1\n"
	}
	if s.Quota != New(s.Place).Quota {
		text += fmt.Sprintf("quota: %d\n", s.Quota)
	}
	for _, line := range [][2]string{
		{"endpoints", strings.Join(s.Outside, ",")}, {"cacert", s.CACert}, {"cert", s.Cert}, {"key", s.Key}, {"prefix", s.Prefix},
	} {
		if line[1] != "" {
			text += line[0] + ": " + line[1] + "\n"
		}
	}
	return Write(s.Place.File(), []byte(text))
}

func parseAddress(text string) (netip.Addr, error) {
	address, err := netip.ParseAddr(text)
	address = address.Unmap()
	if err != nil || address.Zone() != "" || !address.IsGlobalUnicast() && !address.IsLoopback() {
		return netip.Addr{}, fmt.Errorf("%q is not the IP address of a machine", text)
	}
	return address, nil
}

func parsePort(text string) (uint16, error) {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return 0, fmt.Errorf("%q is not a number from 1 to 65535", text)
	}
	return uint16(port), nil
}

// parseSize takes up to 8 GiB, the most that etcd recommends.
func parseSize(text string) (int64, error) {
	digits := strings.TrimRight(text, " KMGiB")
	shift, known := map[string]int{"": 0, "K": 10, "KiB": 10, "M": 20, "MiB": 20, "G": 30, "GiB": 30}[strings.TrimSpace(text[len(digits):])]
	size, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || !known || size < 0 || size > 8<<30>>shift || size<<shift < 1<<20 {
		return 0, fmt.Errorf("%q is not a size from 1 MiB to 8 GiB, such as 256 MiB", text)
	}
	return size << shift, nil
}

func parseEndpoints(text string) (endpoints []string, err error) {
	for _, endpoint := range strings.Fields(strings.ReplaceAll(text, ",", " ")) {
		endpoint = strings.TrimSuffix(endpoint, "/")
		u, err := url.Parse(endpoint)
		if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || u.Port() == "" || endpoint != u.Scheme+"://"+u.Host {
			return nil, fmt.Errorf("%q is not of the form https://HOST:PORT", endpoint)
		}
		if address, _ := netip.ParseAddr(u.Hostname()); u.Scheme == "http" && !address.IsLoopback() && u.Hostname() != "localhost" {
			return nil, fmt.Errorf("%q needs https: whoever can write to etcd can start services as root", endpoint)
		}
		endpoints = append(endpoints, endpoint)
	}
	if endpoints == nil {
		return nil, errors.New("the list is empty")
	}
	return endpoints, nil
}

func checkPath(text string) error {
	if !filepath.IsAbs(text) || strings.ContainsAny(text, "\r\n") {
		return fmt.Errorf("%q is not an absolute path", text)
	}
	return nil
}
