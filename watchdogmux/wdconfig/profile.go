package wdconfig

import (
	"fmt"
	"maps"
	"strings"

	"pveha/internal/ownfile"
)

// The profiles.
const (
	DefaultProfile = "default"
	FastProfile    = "fast"
)

// InheritedFile is this node's copy of the cluster's profile. The LRM keeps it up to date, so that the multiplexer, which starts
// before the cluster file system, does not depend on that.
const InheritedFile = "/var/lib/pve-ha/watchdog-profile"

// inherited is the key of the cluster's profile in [Settings]. No variable can have that name.
const inherited = "cluster profile"

// ParseProfile reads the cluster's profile or a copy of it. The file has only the name. An empty file selects the default.
func ParseProfile(data []byte) (string, error) {
	switch name := strings.TrimSpace(strings.TrimPrefix(string(data), "\ufeff")); name {
	case "":
		return DefaultProfile, nil
	case DefaultProfile, FastProfile:
		return name, nil
	default:
		return "", fmt.Errorf("the profile is %+.40q, and must be '%s' or '%s'", name, DefaultProfile, FastProfile)
	}
}

// ReadInherited returns the profile in a file such as [InheritedFile]. If the file is missing or damaged, that is the default, whose
// timeouts are the longest.
func ReadInherited(path string) string {
	data, _ := ownfile.Read(path)
	if name, err := ParseProfile(data); err == nil {
		return name
	}
	return DefaultProfile
}

// ReadNode returns the settings of this node: [File], with the profile in [InheritedFile].
func ReadNode(getenv func(string) string) (Settings, error) {
	s, err := Read(getenv, File)
	return s.Inheriting(ReadInherited(InheritedFile)), err
}

// Inheriting returns the settings with a profile that applies unless they name one themselves.
func (s Settings) Inheriting(profile string) Settings {
	all := Settings{}
	maps.Copy(all, s)
	all[inherited] = profile
	return all
}

// Inherited returns the profile that was given to [Settings.Inheriting], or "".
func (s Settings) Inherited() string { return s[inherited] }

// Overrides returns the variables that take precedence over the cluster's profile, as lines for [Parse].
func (s Settings) Overrides() string {
	var lines []string
	for _, key := range []string{Profile, Grace, ClientTimeout, DeviceTimeout} {
		if s[key] != "" {
			lines = append(lines, fmt.Sprintf("%s=%.20s", key, s[key]))
		}
	}
	return strings.Join(lines, "\n")
}
