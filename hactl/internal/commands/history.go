package commands

import (
	"context"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/historyquery"
	"pveha/hactl/internal/cli"
	"pveha/internal/when"
)

const timeHelp = " A time is 03:00 or 3am (the last such time), today, yesterday, 'yesterday 03:00', an age such as 90m, 2h or 3d," +
	" a date such as 2026-11-21 or 21.11.2026, a date with a time, or any time as ha-manager and the journal print it. UTC or an offset may follow."

// historyCommand describes "history".
var historyCommand = cmdline.Command{
	Words: "history", Family: cli.FamilyOwn, New: true, Standalone: true, Action: cli.Reader(showHistory), Args: []string{"subject"},
	Brief: "what has happened, and why",
	Help: "Show what has happened in the cluster, in order and with the cause of each move. It reads the record of this node," +
		" also without quorum{ or pmxcfs|}, and asks the other nodes for theirs{ over ssh|}.",
	Options: []cmdline.Option{
		{
			Name: "subject", Kind: cmdline.String, TypeText: "<sid>|<node>", Check: checkSubject, Complete: cli.CompleteSubject,
			Help: "Show only the events of this resource or node.{ The VMID of a guest is also accepted.|}",
		},
		{Name: "since", Kind: cmdline.String, TypeText: "<time>", Help: "Begin at this time." + timeHelp},
		{Name: "until", Kind: cmdline.String, TypeText: "<time>", Help: "End after this day, minute or second."},
		{
			Name: "why", Kind: cmdline.String, TypeText: "<sid>", Check: cli.CheckSIDOrVMID, Complete: cli.CompleteSID,
			Help: "Show only the last move of this resource, and the events that led to it.",
		},
		{Name: "follow", Kind: cmdline.Boolean, Help: "Show the last hour, then print new events as they happen. Quit with ^C. With --json, each line is one object."},
		{Name: "local", Kind: cmdline.Boolean, Help: "Do not ask the other nodes."},
		{Name: "limit", Kind: cmdline.Integer, Natural: true, New: true, Help: "Show only this many of the newest events; 0 means all."},
		cli.InSeconds(cmdline.Option{
			Name: "timeout", Kind: cmdline.Integer, Natural: true, New: true,
			Help: "How long to wait for the record of another node. The default is 30 seconds, and 120 for a full export.",
		}),
		{
			Name: "remember", Kind: cmdline.String, TypeText: "<file>", Path: true, New: true,
			Help: "For programs that call this often: note in this file the nodes that kept it waiting in vain, and do not ask them for a minute.",
		},
		{
			Name: "export", Kind: cmdline.String, TypeText: "<file>", Path: true,
			Help: "Write the records to a file, for a bug report, a replay or the simulator; '-' is the standard output.",
		},
		{Name: "brief", Kind: cmdline.Boolean, Help: "With --export: leave out the files and rounds that a replay needs."},
	},
}

var patternClock = regexp.MustCompile(`^[0-9]+:[0-9:]+$`)

func checkSubject(value string) error {
	switch {
	case patternClock.MatchString(value):
		return errors.New("a time must follow --since or --until, and needs quotes if it has a space")
	case cli.CheckSIDOrVMID(value) != nil && cli.CheckNode(value) != nil:
		return errors.New("value is neither a resource nor a node")
	}
	return nil
}

// historyClashes are the options that do not go together.
var historyClashes = [][2]string{
	{"why", "subject"},
	{"why", "follow"},
	{"follow", "until"},
	{"export", "subject"},
	{"export", "why"},
	{"export", "follow"},
	{"export", "json"},
	{"export", "limit"},
	{"export", "remember"},
	{"follow", "limit"},
	{"follow", "remember"},
}

func showHistory(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	given := func(name string) bool {
		return p.Has(name) && (p.Flag(name) || name != "follow" && name != "json")
	}
	for _, pair := range historyClashes {
		if given(pair[0]) && given(pair[1]) {
			return cmdline.Misuse(strings.Replace("--"+pair[0]+" does not go with --"+pair[1], "--subject", "a resource or node as argument", 1))
		}
	}
	switch {
	case p.Get("subject") == "ago" && (p.Has("since") || p.Has("until")):
		return cmdline.Misuse("put a time with a space in quotes: '2h ago'")
	case p.Has("export") && p.Get("export") == "":
		return cmdline.Misuse("--export needs the name of a file")
	case p.Flag("brief") && !p.Has("export"):
		return cmdline.Misuse("--brief needs --export")
	case p.Get("export") == "-" && q.Stdio.Terminal != nil:
		return errors.New("an export is not for a terminal: name a file, or redirect the output")
	case q.History == nil:
		return errors.New("not possible here: there is no record")
	}
	stretch, err := when.ParseStretch(p.Get("since"), p.Get("until"), q.Clock.Now())
	if err != nil {
		return cmdline.Misuse(err.Error())
	}
	// A missing number is 0, and one with too many digits is the largest.
	limit, _ := strconv.ParseInt(p.Get("limit"), 10, 32)
	timeout, _ := strconv.ParseInt(p.Get("timeout"), 10, 32)
	out := q.Stdio.Out
	if p.Get("export") == "-" {
		out = q.Stdio.Raw()
	}
	return q.History.Run(ctx, historyquery.Request{
		Subject: strings.TrimSuffix(p.Get("subject")+p.Get("why"), "\n"), Why: p.Has("why"), TimeRange: historyquery.TimeRange(stretch),
		JSON: p.Flag("json"), Format: p.Format(), Follow: p.Flag("follow"), Local: p.Flag("local"), Export: p.Get("export"), Brief: p.Flag("brief"),
		Limit: int(limit), Timeout: time.Duration(timeout) * time.Second, Remember: p.Get("remember"),
		Out: out, Err: q.Stdio.Err, Columns: q.Columns(),
	})
}
