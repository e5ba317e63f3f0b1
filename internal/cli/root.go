package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/escape"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/testcluster"
	"storebench/internal/suggest"
	"storebench/internal/worker"
)

// newRoot returns the storebench command with all subcommands.
func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "storebench",
		Short: "Benchmark and qualify storage for NATS JetStream",
		Long: `storebench runs nats-server's own filestore and Raft code against a volume. It
reports the latency distributions of fsync, block writes, lastChecksum and
WriteFullState, and whether the volume can sustain your JetStream workload.`,
		Example: `  # Can this volume sustain a JetStream workload? The exit code is a CI gate.
  storebench check /var/lib/nats

  # Latency by concurrency and I/O semaphore size
  storebench bench /mnt/new --concurrency 1,8,64 --io-semaphore 4,16,4096

  # A capacity report
  storebench plan /mnt/new -o capacity.html

  # Is storage the cause of an incident?
  storebench doctor nats-0:8222`,
		Version:       versionText(),
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          cobra.NoArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetVersionTemplate("{{.Version}}")
	root.Flags().Bool("version", false, "print the version") // without cobra's -v, which is --verbose elsewhere
	root.SetFlagErrorFunc(flagError)
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) { writeHelp(cmd.OutOrStdout(), cmd) })
	cobra.EnableCommandSorting = false // the most common command is first in its group
	addGroup(root, "Choose a volume:", newCheck(), newBench(), newPlan(), newK8s())
	addGroup(root, "Diagnose an incident:", newDoctor())
	addGroup(root, "Saved runs:", newReport(), newCompare())
	addGroup(root, "Other commands:", newSimulate(), newPowercut(), newProfiles(), newClean(), newVersion())
	root.SetHelpCommandGroupID("Other commands:")
	root.SetCompletionCommandGroupID("Other commands:")
	root.AddCommand(newWorker(), newRaftServer())
	wrapArgErrors(root)
	acceptSeconds(root)
	return root
}

// addGroup adds commands that are listed together, in this order.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
	}
	root.AddCommand(commands...)
}

// newParent returns a command that only has subcommands.
func newParent(name, short string, commands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use: name, Short: short, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(commands...)
	return cmd
}

// wrapArgErrors turns the argument errors of cmd and its subcommands into usage errors with a hint.
func wrapArgErrors(cmd *cobra.Command) {
	if check := cmd.Args; check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if err := check(cmd, args); err != nil {
				return usagef("%w%s (see: %s --help)", err, suggestCommand(cmd, args), cmd.CommandPath())
			}
			return nil
		}
	}
	for _, sub := range cmd.Commands() {
		wrapArgErrors(sub)
	}
}

// suggestCommand returns a hint for a mistyped subcommand, a synonym of one, or a bare path.
func suggestCommand(cmd *cobra.Command, args []string) string {
	var names []string
	for _, sub := range cmd.Commands() {
		if len(args) > 0 && slices.Contains(sub.SuggestFor, args[0]) {
			return fmt.Sprintf(" (did you mean %q?)", sub.Name())
		}
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	if len(args) == 0 || len(names) == 0 {
		return ""
	}
	if !cmd.HasParent() && strings.ContainsRune(args[0], filepath.Separator) {
		return fmt.Sprintf(" (did you mean %q?)", escape.ShellJoin("check", args[0]))
	}
	if near := suggest.Nearest(args[0], names); near != "" {
		return fmt.Sprintf(" (did you mean %q?)", near)
	}
	return ""
}

// newWorker returns the hidden command that runs a worker.
func newWorker() *cobra.Command {
	return &cobra.Command{
		Use:    worker.Command + " HANDLER",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			return worker.Serve(args[0], os.Stdin, os.Stdout)
		},
	}
}

// newRaftServer returns the hidden command that runs one node of the test cluster.
func newRaftServer() *cobra.Command {
	return &cobra.Command{
		Use:    testcluster.Command,
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return testcluster.Serve(os.Stdin, os.Stdout, natsfs.ServeNode)
		},
	}
}
