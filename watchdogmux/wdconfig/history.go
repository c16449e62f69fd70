package wdconfig

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// HistorySize is the size of the flight recorder's directory. It is the one setting of the file that is not
// about the watchdog.
const HistorySize = "HISTORY_MAX_SIZE"

// Sizes of the directory, in bytes.
const (
	DefaultHistoryBytes = 64 << 20
	minHistoryBytes     = 1 << 20
	maxHistoryBytes     = 1 << 30
)

var sizeWithUnit = regexp.MustCompile(`^(?i)(\d+(?:\.\d+)?) ?([KMG])(?:i?B)?$`)

// HistoryBytes returns the size of the flight recorder's directory; 0 switches it off. For an invalid
// value it returns the default with the error.
func (s Settings) HistoryBytes() (int64, error) {
	value := s[HistorySize]
	switch value {
	case "":
		return DefaultHistoryBytes, nil
	case "0":
		return 0, nil
	}
	if found := sizeWithUnit.FindStringSubmatch(value); found != nil {
		number, _ := strconv.ParseFloat(found[1], 64) // too many digits give infinity
		size := math.Ldexp(number, 10*(1+strings.Index("KMG", strings.ToUpper(found[2]))))
		if size == 0 || size >= minHistoryBytes && size <= maxHistoryBytes {
			return int64(size), nil
		}
	}
	return DefaultHistoryBytes, fmt.Errorf("%s is %+q, and must be a size from 1M to 1G, or 0 for no history: the default of 64M applies", HistorySize, value)
}
