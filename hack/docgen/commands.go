package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// notPluginCommands are the commands of the highwater binary that do not belong on the plugin's page.
var notPluginCommands = []string{"completion", "dev", "help", "options", "version"}

// writeCommands asks the binary for its commands, so that none can be forgotten.
func writeCommands(out *markdown) error {
	out.block("The help of each command. [kubectl plugin](../cli.md) explains installation, permissions and output.")
	return writeSubcommands(out)
}

func writeSubcommands(out *markdown, parent ...string) error {
	completions, err := runBinary(slices.Concat([]string{"highwater", cobra.ShellCompRequestCmd}, parent, []string{""})...)
	if err != nil {
		return err
	}
	for line := range strings.Lines(completions) {
		name, _, isCommand := strings.Cut(line, "\t")
		if !isCommand || slices.Contains(notPluginCommands, name) {
			continue
		}
		command := append(slices.Clone(parent), name)
		help, err := runBinary(slices.Concat([]string{"kubectl-highwater"}, command, []string{"--help"})...)
		if err != nil {
			return err
		}
		out.block(strings.Repeat("#", 1+len(command)) + " " + strings.Join(command, " "))
		out.block("```text\n" + help + "\n```")
		if strings.Contains(help, "\nAvailable Commands:") {
			if err := writeSubcommands(out, command...); err != nil {
				return err
			}
		}
	}
	return nil
}
