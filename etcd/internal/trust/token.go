package trust

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pveha/etcd/internal/settings"
)

// Lifetime is how long a token can be used.
const Lifetime = 30 * time.Minute

// Token lets one machine join. The node that has made it keeps only a digest, as the name of a file.
type Token struct {
	Secret   Secret
	Pin      Pin
	JoinAddr netip.AddrPort
}

// Secret is the part of a token that cannot be guessed.
type Secret [16]byte

const tokenPrefix = "ha1"

var tokenLetters = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// NewToken makes a token that the member of this node takes.
func NewToken(s *settings.Settings, now time.Time) (Token, error) {
	authority, err := LoadAuthority(s.Place)
	if err != nil {
		return Token{}, err
	}
	t := Token{Pin: authority.Pin(), JoinAddr: s.JoinAddr()}
	_, _ = rand.Read(t.Secret[:]) // it never fails
	return t, settings.Write(t.Secret.file(s.Place), []byte(now.UTC().Format(time.RFC3339)))
}

func (s Secret) file(p settings.Place) string {
	digest := sha256.Sum256(s[:])
	return filepath.Join(p.Tokens(), hex.EncodeToString(digest[:]))
}

// String returns one word of letters and digits.
func (t Token) String() string {
	joinAddr, _ := t.JoinAddr.MarshalBinary() // it never fails
	raw := slices.Concat(t.Secret[:], t.Pin[:], joinAddr)
	return tokenPrefix + tokenLetters.EncodeToString(binary.BigEndian.AppendUint32(raw, crc32.ChecksumIEEE(raw)))
}

// ParseToken parses the result of [Token.String]. A checksum distinguishes a copying mistake from a token
// that the cluster refuses.
func ParseToken(word string) (t Token, err error) {
	letters, native := strings.CutPrefix(strings.Trim(word, "\ufeff \t\r\n"), tokenPrefix)
	raw, err := tokenLetters.DecodeString(letters)
	joinAddr, end := len(t.Secret)+len(t.Pin), len(raw)-crc32.Size
	if !native || err != nil || end < joinAddr || binary.BigEndian.Uint32(raw[end:]) != crc32.ChecksumIEEE(raw[:end]) ||
		t.JoinAddr.UnmarshalBinary(raw[joinAddr:end]) != nil {
		return t, errors.New("this is not a whole token: copy the word that 'pve-ha-etcd token' prints")
	}
	copy(t.Secret[:], raw)
	copy(t.Pin[:], raw[len(t.Secret):])
	return t, nil
}

// fresh reports whether the file is that of a token which can be used. A clock that is set back does not
// keep it so for long.
func fresh(file string, now time.Time) bool {
	text, _ := os.ReadFile(file) // then it is no time
	made, err := time.Parse(time.RFC3339, string(text))
	return err == nil && now.Sub(made).Abs() < Lifetime
}

// expected removes old tokens, and reports whether any is left.
func expected(p settings.Place, now time.Time) (some bool) {
	files, _ := os.ReadDir(p.Tokens()) // then there are none
	for _, f := range files {
		switch file := filepath.Join(p.Tokens(), f.Name()); {
		case strings.HasPrefix(f.Name(), "."): // it is being written
		case fresh(file, now):
			some = true
		default:
			_ = os.Remove(file) // it counts no longer
		}
	}
	return some
}
