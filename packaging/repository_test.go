//go:build deb

package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/version"
)

// repositoryInside is where the manual expects the repository on a node.
const repositoryInside = "/srv/pve-ha-go"

// keyring is a GnuPG home directory.
type keyring string

func newKeyring(t *testing.T) keyring {
	t.Helper()
	// The path of t.TempDir can be too long for the agent's socket.
	dir, err := os.MkdirTemp("", "gpg")
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, exec.Command("gpgconf", "--homedir", dir, "--kill", "all").Run())
		require.NoError(t, os.RemoveAll(dir))
	})
	return keyring(dir)
}

// generate adds a key without a passphrase. The usage is "sign" or "cert".
func (k keyring) generate(t *testing.T, userID, usage string) {
	t.Helper()
	k.gpg(t, "--quick-generate-key", userID, "ed25519", usage, "never")
}

// gpg runs that program without asking for a passphrase, and returns its output.
func (k keyring) gpg(t *testing.T, arguments ...string) string {
	t.Helper()
	out, err := k.run(append([]string{"gpg", "--batch", "--passphrase", ""}, arguments...)...)
	require.NoError(t, err, out)
	return out
}

// fingerprint returns that of the only primary key.
func (k keyring) fingerprint(t *testing.T) string {
	t.Helper()
	return regexp.MustCompile(`[0-9A-F]{40}`).FindString(k.gpg(t, "--with-colons", "--list-keys"))
}

// run runs a command with this keyring. Leading NAME=VALUE words are environment variables.
func (k keyring) run(words ...string) (string, error) {
	cmd := exec.Command("env", words...)
	cmd.Env = append(os.Environ(), "GNUPGHOME="+string(k), "SIGNING_KEY=")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// documentedCommands returns the example under a heading of the manual's page on the repository.
func documentedCommands(t *testing.T, heading string) string {
	t.Helper()
	page, err := os.ReadFile("../docs/tasks/repository.md")
	require.NoError(t, err)
	_, section, found := strings.Cut(string(page), "## "+heading+"\n")
	require.True(t, found, heading)
	example := regexp.MustCompile(`(?m)(^    .*\n)+`).FindString(section)
	require.NotEmpty(t, example, heading)
	return "set -e\n" + regexp.MustCompile(`(?m)^    `).ReplaceAllString(example, "")
}

// debianWithRepository boots a Debian without Proxmox VE and without any apt source, and
// copies the repository to it.
func debianWithRepository(t *testing.T, repository string) *cluster {
	t.Helper()
	c := plainDebian(t)
	c.shell("n1", "rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*")
	require.NoError(t, os.CopyFS(c.Node("n1").Disk(repositoryInside), os.DirFS(repository)))
	return c
}

func requireRunningObserver(t *testing.T, c *cluster) {
	t.Helper()
	require.Equal(t, version.Number, c.run("n1", "dpkg-query", "-W", "-f", "${Version}", "pve-ha-go-observer"))
	c.run("n1", "systemctl", "is-active", observerUnit)
	require.Contains(t, c.run("n1", "pve-ha-observer", "report"), "n1 has watched for ")
}

func TestAptInstallsTheObserverFromARelease(t *testing.T) {
	t.Parallel()
	keys := newKeyring(t)
	keys.generate(t, "Test key <release@example.org>", "sign")
	dist := t.TempDir()
	release := filepath.Join(dist, "release")
	require.NoError(t, os.Mkdir(release, 0o755))
	leftover := filepath.Join(release, "pve-ha-go_0.1.0_all.deb")
	require.NoError(t, os.WriteFile(leftover, nil, 0o644))
	out, err := keys.run("OUT="+dist, "make", "-C", "..", "release", "ARCHES="+architecture(), "SIGNING_KEY=release@example.org")
	require.NoError(t, err, out)
	require.NoFileExists(t, leftover)

	t.Run("signed", func(t *testing.T) {
		c := debianWithRepository(t, release)
		said := c.shell("n1", "exec 2>&1\n"+documentedCommands(t, "A signed repository"))
		require.NotRegexp(t, `(?m)^(W|E|Err):`, said)
		requireRunningObserver(t, c)
		offered := c.shell("n1", "apt-cache pkgnames pve-ha-go")
		require.ElementsMatch(t, []string{"pve-ha-go", "pve-ha-go-etcd", "pve-ha-go-observer", "pve-ha-go-simulator", "pve-ha-go-web"}, strings.Fields(offered))
	})

	t.Run("damaged package", func(t *testing.T) {
		c := debianWithRepository(t, release)
		c.shell("n1", "printf damage | dd conv=notrunc bs=1 seek=100000 of=$(echo "+repositoryInside+"/pve-ha-go-observer_*.deb)")
		said, err := c.Node("n1").Run("sh", "-c", "exec 2>&1\n"+documentedCommands(t, "A signed repository"))
		require.Error(t, err)
		require.Contains(t, said, "Hash Sum mismatch")
		require.NoFileExists(t, c.Node("n1").Disk("usr/sbin/pve-ha-observer"))
	})

	t.Run("checksums", func(t *testing.T) {
		said, err := newKeyring(t).run("--chdir", release, "LC_ALL=C", "sh", "-c", documentedCommands(t, "Without apt"))
		require.NoError(t, err, said)
		require.Contains(t, said, `Good signature from "Test key`)
		require.Equal(t, 5, strings.Count(said, ".deb: OK\n"), said)
	})

	t.Run("unsigned", func(t *testing.T) {
		unsigned := filepath.Join(t.TempDir(), "with a space")
		require.NoError(t, os.CopyFS(unsigned, os.DirFS(release)))
		said, err := keys.run("./repository.sh", unsigned)
		require.NoError(t, err, said)
		require.Contains(t, said, "not signed")
		for _, name := range []string{"InRelease", "Release.gpg", "SHA256SUMS.asc", "pve-ha-go.asc"} {
			require.NoFileExists(t, filepath.Join(unsigned, name))
		}
		for _, name := range []string{"Packages", "Packages.gz", "Release", "SHA256SUMS"} {
			checkEqual(t, release, unsigned, name)
		}
		c := debianWithRepository(t, unsigned)
		c.shell("n1", documentedCommands(t, "An unsigned repository"))
		requireRunningObserver(t, c)
	})
}

// A key that cannot be used must neither cost a build nor result in an unsigned release.
func TestReleaseRefusesAnUnusableKey(t *testing.T) {
	t.Parallel()
	keys := newKeyring(t)
	keys.generate(t, "First <first@example.org>", "sign")
	keys.generate(t, "Second <second@example.org>", "sign")
	keys.generate(t, "Third <third@example.org>", "cert")
	for key, want := range map[string]string{
		"missing@example.org": "gpg has no such secret key",
		"example.org":         "matches several keys",
		"third@example.org":   "cannot sign",
	} {
		dist := t.TempDir()
		said, err := keys.run("OUT="+dist, "SIGNING_KEY="+key, "./release.sh", architecture())
		require.Error(t, err, said)
		require.Contains(t, said, want)
		built, err := os.ReadDir(dist)
		require.NoError(t, err)
		require.Empty(t, built)
	}
}

// The verdicts are those of sqv with the policy of apt 3.0.4.
func TestReleaseRefusesAKeyThatAptRejects(t *testing.T) {
	t.Parallel()
	const (
		weakHash = "weak hash"
		weakKey  = "Use an Ed25519 key"
		past     = "--faked-system-time 20240101T000000! " // a renewed signature has to be newer
		sha1     = past + "--allow-weak-key-signatures --cert-digest-algo SHA1 "
		generate = "--quick-generate-key release@example.org "
	)
	for name, test := range map[string]struct {
		calls   []string // of gpg; KEY stands for the fingerprint
		refusal string
	}{
		"RSA":               {calls: []string{generate + "rsa2048 sign never"}},
		"short RSA":         {calls: []string{generate + "rsa1024 sign never"}, refusal: weakKey},
		"DSA":               {calls: []string{generate + "dsa2048 sign never"}, refusal: weakKey},
		"Brainpool":         {calls: []string{generate + "brainpoolP256r1 sign never"}, refusal: weakKey},
		"SHA-1":             {calls: []string{sha1 + generate + "rsa2048 sign never"}, refusal: weakHash},
		"SHA-1, renewed":    {calls: []string{sha1 + generate + "rsa2048 sign never", "--quick-set-expire KEY 5y"}},
		"encryption subkey": {calls: []string{past + generate + "rsa2048 sign never", sha1 + "--quick-add-key KEY rsa2048 encr never"}},
		"signing subkey, renewed": {
			calls:   []string{past + generate + "rsa2048 cert never", sha1 + "--quick-add-key KEY rsa2048 sign never", "--quick-set-expire KEY 5y *"},
			refusal: weakHash,
		},
	} {
		t.Run(name, func(t *testing.T) {
			keys := newKeyring(t)
			for _, call := range test.calls {
				keys.gpg(t, strings.Fields(strings.ReplaceAll(call, "KEY", keys.fingerprint(t)))...)
			}
			said, err := keys.run("SIGNING_KEY=release@example.org", "./repository.sh", "--check")
			require.Equal(t, test.refusal != "", err != nil, said)
			require.Contains(t, said, test.refusal)
		})
	}
}
