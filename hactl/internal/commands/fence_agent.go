package commands

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/fenceconfig"
	"pveha/hactl/internal/cli"
)

var agentArg = cmdline.Option{
	Name: "agent", Kind: cmdline.String, Required: true, Check: checkAgentName, Complete: cli.CompleteAgent,
	Help: "The fence agent, such as fence_ipmilan.",
}

// fenceAgentCommands are the subcommands of "fence agent".
var fenceAgentCommands = []cmdline.Command{
	{
		Words: "fence agent list", Family: cli.FamilyOwn, New: true, Action: cli.Reader(listAgents),
		Brief: "the fence agents on this node",
		Help:  "List the fence agents that are installed on this node, the usual ones first.",
	},
	{
		Words: "fence agent show", Family: cli.FamilyOwn, New: true, Action: cli.Reader(showAgent), Args: []string{"agent"},
		Brief:   "the parameters of a fence agent",
		Help:    "Show the parameters of a fence agent, as its metadata describes them. Former names and parameters without effect are left out.",
		Options: []cmdline.Option{agentArg},
	},
	{
		Words: "fence agent query", Family: cli.FamilyOwn, New: true, Action: cli.Reader(answerQueries),
		Brief: "only for the tests of other nodes",
		Help:  "Only for a test of the fence devices that has begun on another node, which runs this command over ssh.",
	},
}

var agentNamePattern = regexp.MustCompile(`^fence_[\w-]+$`)

// checkAgentName does not quote the name, because it may be a misplaced password.
func checkAgentName(name string) error {
	if !agentNamePattern.MatchString(name) {
		return errors.New("expected the name of a fence agent, such as fence_ipmilan")
	}
	return nil
}

// AgentList is the output of "fence agent list --json".
type AgentList struct {
	Agents []fenceconfig.InstalledAgent `json:"agents"`
}

func listAgents(_ context.Context, q *cli.Query, _ cmdline.Params) error {
	agents := fenceconfig.ListAgents(q.Agents.Installed())
	var text strings.Builder
	for _, agent := range agents {
		fmt.Fprintln(&text, strings.TrimSpace(fmt.Sprintf("%-18s %s", agent.Name, agent.Hardware)))
	}
	if len(agents) == 0 {
		fmt.Fprintln(q.Stdio.Err, "no fence agent is installed on this node: see the package fence-agents-ipmilan (before Debian 13: fence-agents)")
	}
	return q.Print(AgentList{agents}, text.String())
}

func showAgent(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	meta, err := q.Agents.Describe(ctx, p.Get("agent"))
	if err == nil {
		err = meta.Useless()
	}
	if err != nil {
		return asUsageError(fenceconfig.Problems{"agent": err.Error()})
	}
	agent := fenceconfig.DescribeAgent(p.Get("agent"), meta)
	var text strings.Builder
	fmt.Fprintf(&text, "%s: %s\n\n", agent.Name, agent.Description)
	advanced := false
	for _, parameter := range agent.Parameters {
		if parameter.Advanced && !advanced {
			text.WriteString("\nAdvanced:\n")
			advanced = true
		}
		const nameWidth = 24
		name := fmt.Sprintf("%-*s ", nameWidth, parameter.Name)
		text.WriteString(cmdline.Fill(name, strings.Repeat(" ", nameWidth+1), describeParameter(parameter), cmdline.Columns))
	}
	return q.Print(agent, text.String())
}

func describeParameter(p fenceconfig.AgentParameter) string {
	var traits []string
	if p.Required {
		traits = append(traits, "required")
	}
	if p.PerNode {
		traits = append(traits, "for each node")
	}
	if p.Secret {
		traits = append(traits, "secret: write "+p.Name+"=-")
	}
	if p.Type == "boolean" {
		traits = append(traits, "1 or 0")
	}
	if p.Choices != nil {
		traits = append(traits, strings.Join(p.Choices, ", "))
	}
	if p.Default != "" {
		traits = append(traits, "default "+p.Default)
	}
	if traits == nil {
		return p.Description
	}
	return p.Description + " (" + strings.Join(traits, "; ") + ")"
}
