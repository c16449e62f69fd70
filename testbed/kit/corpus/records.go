package corpus

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
)

// maxRecord is the longest line of a file of records in bytes: all files of a
// cluster, written out several times over.
const maxRecord = 64 << 20

// Records reads files with one recording on each line. If several have the same ID, the
// last one is used, at the position of the first, so that a newer recording replaces an
// older one. Errors name the file and line. A file without a record is an error.
func Records[T any](paths []string, parse func(line []byte) (record T, id string, err error)) ([]T, error) {
	var all []T
	places := map[string]int{}
	for _, path := range paths {
		before := len(all)
		replaced := false
		err := eachRecord(path, func(line []byte) error {
			record, id, err := parse(line)
			if err != nil {
				return err
			}
			if at, ok := places[id]; ok {
				all[at], replaced = record, true
				return nil
			}
			places[id] = len(all)
			all = append(all, record)
			return nil
		})
		if err != nil {
			return nil, err
		}
		if len(all) == before && !replaced {
			return nil, fmt.Errorf("%s holds no recording", path)
		}
	}
	return all, nil
}

// eachRecord calls do for every line that is not empty.
func eachRecord(path string, do func(line []byte) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, maxRecord)
	for number := 1; lines.Scan(); number++ {
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		if err := do(lines.Bytes()); err != nil {
			return fmt.Errorf("%s:%d: %w", path, number, err)
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}
