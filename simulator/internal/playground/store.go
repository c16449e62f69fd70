package playground

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"pveha/internal/version"
	"pveha/simulator"
)

// Names in the directory of a session. Nothing else in the directory is ever written.
const (
	dirSession    = "session"
	dirNew        = "session.new" // complete, and about to be renamed to dirSession
	dirRecordings = "recordings"
	nameStart     = "start.txtar"
	nameJournal   = "journal"
	nameClock     = "clock"
	nameRelease   = "release" // the version that began the session; 0.9.0 did not write it
)

// storeVersion is the format version of a saved session.
const storeVersion = 1

// saved is the position of a session. It is written in every round.
type saved struct {
	Version int     `json:"version"`
	Rounds  int     `json:"rounds"`
	Time    float64 `json:"time"` // simulated seconds, as the page shows them
	Speed   float64 `json:"speed"`
}

// store saves a session in a directory, and changes nothing outside it.
type store struct {
	root    *os.Root
	dir     *os.File // locked while the store is open
	journal *os.File
}

// openStore opens and locks an existing directory.
func openStore(path string) (*store, error) {
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, err
	}
	dir, err := root.Open(".")
	if err == nil {
		if err = syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
			err = errors.Join(err, dir.Close())
			if errors.Is(err, syscall.EWOULDBLOCK) {
				err = fmt.Errorf("%s is in use by another simulator", path)
			}
		}
	}
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return &store{root: root, dir: dir}, nil
}

// Close unlocks the directory.
func (s *store) Close() error {
	var err error
	if s.journal != nil {
		err = s.journal.Close()
	}
	return errors.Join(err, s.dir.Close(), s.root.Close())
}

// kept is the saved session in a directory.
type kept struct {
	start   Files // nil: none
	actions []Action
	at      saved
	release string // the release that began the session; "" if unknown
	journal int64  // length of the journal up to its last complete line
}

// read reads the session in the directory.
func (s *store) read() (k kept, err error) {
	dir := dirSession
	if _, err := s.root.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		dir = dirNew // a new session was about to be renamed
	}
	data, err := s.root.ReadFile(dir + "/" + nameStart)
	if errors.Is(err, fs.ErrNotExist) {
		return k, nil
	}
	if err != nil {
		return k, err
	}
	if k.start, err = ParseArchive(data); err != nil {
		return k, fmt.Errorf("%s/%s: %w", dir, nameStart, err)
	}
	if data, err = s.root.ReadFile(dir + "/" + nameJournal); err != nil {
		return k, err
	}
	if k.actions, err = parseJournal(data); err != nil {
		return k, fmt.Errorf("%s/%s: %w", dir, nameJournal, err)
	}
	k.journal = int64(bytes.LastIndexByte(data, '\n') + 1)
	if data, err = s.root.ReadFile(dir + "/" + nameClock); err != nil {
		return k, err
	}
	if err = strict(data, &k.at); err == nil {
		err = k.at.check()
	}
	if err != nil {
		return k, fmt.Errorf("%s/%s: %w", dir, nameClock, err)
	}
	if data, err = s.root.ReadFile(dir + "/" + nameRelease); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return k, err
	}
	k.release = string(bytes.TrimSpace(data))
	return k, nil
}

func (at saved) check() error {
	switch {
	case at.Version != storeVersion:
		return fmt.Errorf("version %d is not known here, only %d", at.Version, storeVersion)
	case at.Rounds < 1 || at.Rounds > maxTime:
		return fmt.Errorf("%d rounds cannot be", at.Rounds)
	case at.Time < 0 || at.Time > 2*maxTime:
		return fmt.Errorf("the time %v cannot be", at.Time)
	}
	return checkSpeed(at.Speed)
}

func strict(data []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("more follows its end")
	}
	return nil
}

// parseJournal reads one action per line. An incomplete last line is ignored: the write
// was interrupted, so the action was never reported as saved.
func parseJournal(data []byte) ([]Action, error) {
	var actions []Action
	number := 0
	for line := range bytes.Lines(data) {
		number++
		if !bytes.HasSuffix(line, []byte("\n")) {
			break
		}
		var a Action
		if err := strict(line, &a); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		actions = append(actions, a)
	}
	return actions, nil
}

// begin replaces the saved session, either completely or not at all.
func (s *store) begin(start Files, actions []Action, at saved) error {
	archive, err := FormatArchive("The start of a session of pve-ha-simulator.\n", start)
	if err != nil {
		return err
	}
	var journal bytes.Buffer
	for _, a := range actions {
		journal.Write(journalLine(a))
	}
	if err := s.root.RemoveAll(dirNew + ".tmp"); err != nil {
		return err
	}
	if err := s.root.Mkdir(dirNew+".tmp", 0o755); err != nil {
		return err
	}
	for name, data := range map[string][]byte{
		nameStart: archive, nameJournal: journal.Bytes(), nameClock: at.encode(), nameRelease: []byte(version.Number + "\n"),
	} {
		if err := s.writeSynced(dirNew+".tmp/"+name, data); err != nil {
			return err
		}
	}
	if err := s.root.RemoveAll(dirNew); err != nil {
		return err
	}
	if err := s.root.Rename(dirNew+".tmp", dirNew); err != nil {
		return err
	}
	if s.journal != nil {
		if err := s.journal.Close(); err != nil {
			return err
		}
		s.journal = nil
	}
	if err := s.root.RemoveAll(dirSession); err != nil {
		return err
	}
	if err := s.root.Rename(dirNew, dirSession); err != nil {
		return err
	}
	return s.resume(int64(journal.Len()))
}

// resume opens the journal for appending after its last complete line.
func (s *store) resume(length int64) error {
	if _, err := s.root.Stat(dirSession); errors.Is(err, fs.ErrNotExist) {
		if err := s.root.Rename(dirNew, dirSession); err != nil {
			return err
		}
	}
	f, err := s.root.OpenFile(dirSession+"/"+nameJournal, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	if err := f.Truncate(length); err != nil {
		return errors.Join(err, f.Close())
	}
	s.journal = f
	return nil
}

func journalLine(a Action) []byte {
	data, err := json.Marshal(a)
	if err != nil {
		panic(err) // cannot happen: text and numbers
	}
	return append(data, '\n')
}

// append saves an action. It is on disk when append returns.
func (s *store) append(a Action) error {
	if _, err := s.journal.Write(journalLine(a)); err != nil {
		return err
	}
	return s.journal.Sync()
}

func (at saved) encode() []byte {
	at.Version = storeVersion
	data, err := json.Marshal(at)
	if err != nil {
		panic(err) // cannot happen: numbers
	}
	return append(data, '\n')
}

// save saves the position.
func (s *store) save(at saved) error {
	const temporary = dirSession + "/" + nameClock + ".tmp"
	if err := s.root.WriteFile(temporary, at.encode(), 0o644); err != nil {
		return err
	}
	return s.root.Rename(temporary, dirSession+"/"+nameClock)
}

func (s *store) writeSynced(name string, data []byte) error {
	f, err := s.root.Create(name)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// keep saves a recording under an unused name, and returns the name.
func (s *store) keep(data []byte) (string, error) {
	if err := s.root.Mkdir(dirRecordings, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	for n := 1; ; n++ {
		name := fmt.Sprintf("%s/%d.txtar", dirRecordings, n)
		if _, err := s.root.Lstat(name); errors.Is(err, fs.ErrNotExist) {
			return name, s.writeSynced(name, data)
		} else if err != nil {
			return "", err
		}
	}
}

// scenario reads the files of a scenario, or of a working directory of the Perl simulator, which has no
// command list. It returns nil for an empty directory, and an error if the directory has only other files.
func (s *store) scenario() (Files, error) {
	entries, err := fs.ReadDir(s.root.FS(), ".")
	if err != nil {
		return nil, err
	}
	files, others := Files{}, 0
	for _, e := range entries {
		name := e.Name()
		switch name {
		case fileCommands, fileHardware, fileServices, fileManager, fileRules, fileGroups, filePolicies, fileFence, fileStorage, fileReplication,
			fileDatacenter, fileStatic, fileDynamic, simulator.FileDaemons:
		case dirSession, dirNew, dirNew + ".tmp", dirRecordings:
			continue
		default:
			if !strings.HasPrefix(name, prefixStatus) {
				others++
				continue
			}
		}
		if files[name], err = s.root.ReadFile(name); err != nil {
			return nil, err
		}
	}
	switch {
	case len(files) == 0 && others == 0:
		return nil, nil
	case len(files) == 0:
		return nil, errNoCluster
	case files[fileCommands] == nil: // a scenario with a command list keeps the turn-based daemons it was written for
		return byEvents(files), nil
	}
	return files, nil
}
