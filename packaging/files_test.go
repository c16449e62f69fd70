//go:build deb

package packaging

import (
	"debug/elf"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/golden"
)

// maxProgram is how large a program may be, in bytes.
const maxProgram = 15 << 20

// packages are the programs of each package, and the beginning of its golden file's name.
var packages = map[string]struct {
	golden   string
	programs []string
}{
	"pve-ha-go": {"contents-", []string{
		"usr/sbin/pve-ha-switch",
		"usr/libexec/pveha/ha-manager", "usr/libexec/pveha/pve-ha-crm", "usr/libexec/pveha/pve-ha-lrm", "usr/libexec/pveha/watchdog-mux",
		"usr/libexec/pveha/pve-ha-exposition",
	}},
	"pve-ha-go-observer":  {"contents-observer-", []string{"usr/sbin/pve-ha-observer", "usr/libexec/pve-ha-observer/pve-ha-exposition"}},
	"pve-ha-go-simulator": {"contents-simulator-", []string{"usr/bin/pve-ha-go-simulator", "usr/bin/pve-ha-tester"}},
}

var machines = map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}

// Two builds give the same bytes, at any time and from any copy of the files. The same
// is true for the other architecture.
func TestBuildIsReproducible(t *testing.T) {
	first, second := t.TempDir(), t.TempDir()
	t.Setenv("SOURCE_DATE_EPOCH", "1795295841") // there may be a new commit between the builds
	t.Setenv("MAINTAINER", "Jane Doe <jane@example.org>")
	require.NoError(t, buildNative(first, firstNative, "amd64", "arm64"))
	later := time.Now().Add(-1000 * time.Hour)
	for _, name := range []string{"units/pve-ha-lrm.service.conf", "completions/pve-ha-switch", "changelog", "../web/perl/PVEHAGo/Web"} {
		require.NoError(t, os.Chtimes(name, later, later))
	}
	require.NoError(t, buildNative(second, firstNative, "arm64", "amd64"))
	for architecture := range machines {
		for pkg, has := range packages {
			name := pkg + "_" + firstNative + "_" + architecture + ".deb"
			checkEqual(t, first, second, name)
			checkPrograms(t, filepath.Join(first, name), architecture, has.programs)
			checkContents(t, filepath.Join(first, name), has.golden+architecture)
		}
	}
	web := filepath.Base(webFile(firstNative))
	checkEqual(t, first, second, web)
	checkContents(t, filepath.Join(first, web), "contents-web-all")
}

// checkEqual compares a package in two directories.
func checkEqual(t *testing.T, first, second, name string) {
	t.Helper()
	one, err := os.ReadFile(filepath.Join(first, name))
	require.NoError(t, err)
	two, err := os.ReadFile(filepath.Join(second, name))
	require.NoError(t, err)
	require.True(t, string(one) == string(two), "%s differs", name)
	t.Logf("MEASURED %s: %d bytes", name, len(one))
}

// checkPrograms checks that the programs of a package are static, stripped, small, and
// of the right architecture.
func checkPrograms(t *testing.T, deb, architecture string, programs []string) {
	t.Helper()
	dir := t.TempDir()
	out, err := exec.Command("dpkg-deb", "-x", deb, dir).CombinedOutput()
	require.NoError(t, err, string(out))
	for _, name := range programs {
		checkProgram(t, filepath.Join(dir, name), architecture)
	}
}

func checkProgram(t *testing.T, path, architecture string) {
	t.Helper()
	name := filepath.Base(path)
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.Less(t, info.Size(), int64(maxProgram), name)
	program, err := elf.Open(path)
	require.NoError(t, err)
	defer program.Close()
	require.Equal(t, machines[architecture], program.Machine, name)
	for _, part := range program.Progs {
		require.NotContains(t, []elf.ProgType{elf.PT_INTERP, elf.PT_DYNAMIC}, part.Type, "%s is dynamic", name)
	}
	require.Nil(t, program.Section(".symtab"), "%s is not stripped", name)
	require.Nil(t, program.Section(".debug_info"), "%s is not stripped", name)
	ldd, err := exec.Command("ldd", path).CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(ldd), "not a dynamic executable")
	t.Logf("MEASURED %s %s: %.1f MB", architecture, name, float64(info.Size())/1e6)
}

// checkContents compares the list of files, with their modes, and the metadata of the
// package. The manual is compared with its directory here, so that a new page changes no list.
func checkContents(t *testing.T, deb, name string) {
	t.Helper()
	out, err := exec.Command("dpkg-deb", "-c", deb).Output()
	require.NoError(t, err)
	var list strings.Builder
	var packed, packedHTML []string
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line) // mode, owner, size, date, time, name
		if page, ok := strings.CutPrefix(fields[5], manualInside); ok && page != "" {
			packed = append(packed, fields[0]+" "+fields[1]+" "+page)
		} else if page, ok := strings.CutPrefix(fields[5], htmlInside); ok && !strings.HasSuffix(fields[5], "/") {
			packedHTML = append(packedHTML, fields[0]+" "+fields[1]+" "+page)
		} else {
			list.WriteString(fields[0] + " " + fields[1] + " " + fields[5] + "\n")
		}
	}
	if strings.Contains(list.String(), manualInside) {
		require.ElementsMatch(t, manual(t), packed)
	}
	if strings.Contains(list.String(), htmlInside) {
		require.ElementsMatch(t, htmlManual(t), packedHTML)
	}
	control, err := exec.Command("dpkg-deb", "-f", deb, "Package", "Architecture", "Maintainer", "Depends", "Conflicts", "Breaks").Output()
	require.NoError(t, err)
	golden.Golden(t, filepath.Join("testdata", name+".golden"), append(control, list.String()...))
}

const (
	manualInside = "./usr/share/doc/pve-ha-go/docs/"
	htmlInside   = "./usr/share/pve-docs/pve-ha-go/"
)

// htmlManual lists the files that the Help buttons need: the pages for users, and the image that one of them shows.
func htmlManual(t *testing.T) (entries []string) {
	t.Helper()
	for _, entry := range manual(t) {
		page, isPage := strings.CutSuffix(entry, ".md")
		if isPage && !strings.Contains(page, " development/") {
			entries = append(entries, page+".html")
		}
	}
	return append(entries, "-rw-r--r-- root/root history.png")
}

// manual lists the directory docs as a package has to have it.
func manual(t *testing.T) (entries []string) {
	t.Helper()
	require.NoError(t, fs.WalkDir(os.DirFS("../docs"), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
		case entry.IsDir():
			entries = append(entries, "drwxr-xr-x root/root "+name+"/")
		default:
			entries = append(entries, "-rw-r--r-- root/root "+name)
		}
		return err
	}))
	return entries
}
