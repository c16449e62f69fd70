package terminal

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// timeoutVariable makes the test binary a program that asks one question, and waits that long for the answer.
const timeoutVariable = "TEST_ANSWER_TIME"

const prompt = "Really? "

func TestMain(m *testing.M) {
	timeout, err := time.ParseDuration(os.Getenv(timeoutVariable))
	if err != nil {
		os.Exit(m.Run())
	}
	if !IsAttended(os.Stdin, os.Stdout) {
		fmt.Fprintln(os.Stderr, "result: not asked.")
		return
	}
	fmt.Fprintf(os.Stderr, "result: %q.\n", Dialog{os.Stdin, os.Stdout, timeout}.Ask(prompt))
}

// session is a shell on a pseudo-terminal.
type session struct {
	t     *testing.T
	admin *os.File
	seen  string
}

// newSession types something, and then runs a command line in which $0 is the program that asks.
func newSession(t *testing.T, typedAhead, line string, timeout time.Duration) *session {
	t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	require.NoError(t, err)
	s := &session{t: t, admin: os.NewFile(uintptr(fd), "ptmx")}
	require.NoError(t, s.admin.SetReadDeadline(time.Now().Add(5*time.Minute)))
	require.NoError(t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	require.NoError(t, err)
	device, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	defer device.Close()

	s.enter(typedAhead)
	s.expect(strings.TrimSpace(typedAhead)) // the echo shows that the terminal has it
	program, err := os.Executable()
	require.NoError(t, err)
	shell := exec.Command("sh", "-c", line, program)
	shell.Env = []string{"PATH=" + os.Getenv("PATH"), timeoutVariable + "=" + timeout.String()}
	shell.Stdin, shell.Stdout, shell.Stderr = device, device, device
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	require.NoError(t, shell.Start())
	t.Cleanup(func() {
		_ = s.admin.Close() // hangs up
		_ = shell.Wait()
	})
	return s
}

func (s *session) enter(keys string) {
	s.t.Helper()
	_, err := s.admin.WriteString(keys)
	require.NoError(s.t, err)
}

// expect reads until the terminal has shown a text.
func (s *session) expect(text string) {
	s.t.Helper()
	buffer := make([]byte, 4096)
	for !strings.Contains(s.seen, text) {
		count, err := s.admin.Read(buffer)
		require.NoError(s.t, err, "waiting for %q, seen %q", text, s.seen)
		s.seen += string(buffer[:count])
	}
}

func TestAnswerOnATerminal(t *testing.T) {
	for name, test := range map[string]struct{ typedAhead, keys, want string }{
		"a line":                {keys: "yes\n", want: "yes\n"},
		"Enter":                 {keys: "\n", want: "\n"},
		"Ctrl-C":                {keys: "y\x03"},
		"Ctrl-D":                {keys: "\x04"},
		"a line that was early": {typedAhead: "yes\n", keys: "no\n", want: "no\n"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSession(t, test.typedAhead, `exec "$0"`, time.Hour)
			s.expect(prompt)
			s.enter(test.keys)
			s.expect(fmt.Sprintf("result: %q.", test.want))
		})
	}
}

func TestQuestionThatNobodyAnswersEnds(t *testing.T) {
	s := newSession(t, "", `exec "$0"`, time.Millisecond)
	s.expect(prompt)
	s.expect(`result: "".`)
}

func TestUnattendedRunIsNotAsked(t *testing.T) {
	for name, line := range map[string]string{
		"noninteractive":          `DEBIAN_FRONTEND=noninteractive "$0"`,
		"Noninteractive":          `DEBIAN_FRONTEND=Noninteractive "$0"`,
		"no input":                `"$0" </dev/null`,
		"input from a pipe":       `yes | "$0"`,
		"output to a pipe":        `"$0" | cat`,
		"a job in the background": `set -m; "$0" & wait`,
	} {
		t.Run(name, func(t *testing.T) {
			s := newSession(t, "", line, time.Hour)
			s.expect("result: not asked.")
			require.NotContains(t, s.seen, prompt)
		})
	}
}
