package bed

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"pveha/crm"
	crmpve "pveha/crm/pve"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// InventedRelease is a release of pve-ha-manager that does not exist. It differs from its
// forerunner in the ways in which 5.2.6 did: an option of migrate, commands in a new form, a
// new shape of "cmd" and a new key (Manager.pm). Its master knows two more commands:
//
//   - A migration with the option not-before waits in "cmd", as an object. Its time never comes.
//   - The task checkpoint gives the entry of a service the key "checkpoint".
//
// Both stay when the service changes its state. The status also has the key "calendar".
const InventedRelease = "5.9.0"

// releaseVariable is the environment variable with the release of the Perl daemons.
const releaseVariable = "PERL_STANDIN_RELEASE"

// What the invented master writes. The order of the keys, the numbers and the escapes do
// not survive being decoded and encoded again.
const (
	inventedMove       = `{"task":"migrate","options":{"not-before":%s},"node":%q}`
	inventedCheckpoint = `{"label":%q,"depth":1.50,"before":null}`
	inventedCalendar   = `{"zone":"Europe\/Z\u00fcrich","serial":18446744073709551615,"holidays":[[],{}]}`
)

// jsonObject is an object whose values stay as they were written.
type jsonObject map[string]json.RawMessage

// encode writes the keys in reverse order. Perl writes them in a random one (HA/Config.pm,
// json_writer), and a sorted status is taken for that of an early pve-ha-go master.
func (o jsonObject) encode() json.RawMessage {
	var members []string
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(o))) {
		members = append(members, fmt.Sprintf("%q:%s", key, o[key]))
	}
	return json.RawMessage("{" + strings.Join(members, ",") + "}")
}

// inventedMaster is the environment of the CRM of [InventedRelease]. It edits the text of the
// status, so what it writes does not depend on what our types can hold.
type inventedMaster struct {
	*crmpve.CRM
	added map[string]jsonObject // by service
}

// ofRelease returns the environment for the installed release of the Perl stack.
func ofRelease(env *crmpve.CRM) crm.Env {
	if os.Getenv(releaseVariable) != InventedRelease {
		return env
	}
	return &inventedMaster{CRM: env, added: map[string]jsonObject{}}
}

// TakeCommands carries out the new commands, and returns the others.
func (m *inventedMaster) TakeCommands() (string, error) {
	queue, err := m.CRM.TakeCommands()
	var others strings.Builder
	for line := range strings.Lines(queue) {
		var c struct {
			Task, SID, Node, Label string
			Options                jsonObject
		}
		isJSON := json.Unmarshal([]byte(line), &c) == nil
		switch {
		case isJSON && c.Task == "migrate" && c.Options["not-before"] != nil:
			m.add(c.SID, "cmd", fmt.Sprintf(inventedMove, c.Options["not-before"], c.Node))
		case isJSON && c.Task == "checkpoint":
			m.add(c.SID, "checkpoint", fmt.Sprintf(inventedCheckpoint, c.Label))
		default:
			others.WriteString(line)
		}
	}
	return others.String(), err
}

func (m *inventedMaster) add(sid, key, value string) {
	if m.added[sid] == nil {
		m.added[sid] = jsonObject{}
	}
	m.added[sid][key] = json.RawMessage(value)
}

// WriteManagerStatus writes the status with what the release adds to it.
func (m *inventedMaster) WriteManagerStatus(s *ha.ManagerStatus) error {
	var status jsonObject
	var services map[string]jsonObject
	if err := json.Unmarshal(s.Encode(), &status); err != nil {
		return err
	}
	if err := json.Unmarshal(status["service_status"], &services); err != nil {
		return err
	}
	entries := jsonObject{}
	for sid, entry := range services {
		maps.Copy(entry, m.added[sid])
		entries[sid] = entry.encode()
	}
	status["service_status"], status["calendar"] = entries.encode(), json.RawMessage(inventedCalendar)
	return m.Files.Write(m.Context(), store.ManagerStatusFile, status.encode())
}
