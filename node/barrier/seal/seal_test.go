package seal_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/node/barrier/seal"
)

// machine is a node with its state directory.
type machine struct {
	seal.Host
	files          map[string][]byte
	full, readOnly bool
}

func (m *machine) TakeLocal(name string) ([]byte, error) {
	if m.readOnly {
		return nil, syscall.EROFS
	}
	defer delete(m.files, name)
	return m.files[name], nil
}

func (m *machine) WriteLocal(name string, text []byte) error {
	if m.full {
		return syscall.ENOSPC
	}
	m.files[name] = text
	return nil
}

// The steps of a test. Their errors show in what the next LRM gets.
func closeSeal(m *machine) { _, _ = seal.Close(m, m.Host) }
func openSeal(m *machine)  { _, _ = seal.Open(m, m.Host) }
func startLRM(m *machine)  { _, _ = seal.Take(m, m.Boot, m.Now) }
func boot(m *machine)      { m.Boot += "'" }
func formRing(m *machine)  { m.Ring += "'" }
func loseRing(m *machine)  { m.Ring = "" }
func longGap(m *machine)   { m.Now += seal.MaxGap }
func shortGap(m *machine)  { m.Now += seal.MaxGap - 1 }
func fillDisk(m *machine)  { m.full = true }
func freeDisk(m *machine)  { m.full = false }
func lockDisk(m *machine)  { m.readOnly = true }
func damage(m *machine)    { m.files[seal.File] = []byte("{") }

func TestHandover(t *testing.T) {
	type steps []func(*machine)
	for name, tc := range map[string]struct {
		steps steps
		kept  bool
	}{
		"restart":                       {steps: steps{shortGap}, kept: true},
		"clean reboot":                  {steps: steps{shortGap, formRing, closeSeal, boot, longGap, openSeal, formRing, shortGap}, kept: true},
		"boot without corosync":         {steps: steps{closeSeal, boot, boot, openSeal}, kept: true},
		"long stop":                     {steps: steps{longGap}},
		"the next LRM crashes":          {steps: steps{startLRM}},
		"power cut after the exit":      {steps: steps{boot, openSeal}},
		"long stop before the shutdown": {steps: steps{longGap, closeSeal, boot, openSeal}},
		"late LRM":                      {steps: steps{closeSeal, boot, openSeal, longGap}},
		"boot with HA masked":           {steps: steps{closeSeal, boot, formRing, boot, openSeal}},
		"crash after the unseal":        {steps: steps{closeSeal, boot, openSeal, boot, openSeal}},
		"corosync starts first":         {steps: steps{closeSeal, boot, formRing, openSeal}},
		"no unseal":                     {steps: steps{closeSeal, boot}},
		"restart of the unit":           {steps: steps{shortGap, closeSeal, openSeal, shortGap}},
		"unknown ring":                  {steps: steps{loseRing, closeSeal, boot, openSeal}},
		"full disk":                     {steps: steps{fillDisk, closeSeal, freeDisk, boot, openSeal}},
		"read-only disk":                {steps: steps{lockDisk}},
		"damaged file":                  {steps: steps{closeSeal, damage, boot, openSeal}},
	} {
		t.Run(name, func(t *testing.T) {
			contacts := map[string]ha.Contact{"n3": {Down: true, Report: 7}}
			m := &machine{Host: seal.Host{Boot: "boot", Now: 500, Ring: "ring"}}
			m.files = map[string][]byte{seal.File: seal.Handover{Boot: m.Boot, Stopped: m.Now, Contacts: contacts}.Encode()}
			for _, step := range tc.steps {
				step(m)
			}
			h, err := seal.Take(m, m.Boot, m.Now)
			require.Equal(t, m.readOnly, err != nil)
			if !tc.kept {
				require.Nil(t, h)
				return
			}
			require.Equal(t, contacts, h.Contacts)
		})
	}
}
