package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/doctor/doctorcmd"
	"storebench/internal/engine/worker"
	"storebench/internal/faultfs/simulatecmd"
	"storebench/internal/k8s/k8scmd"
	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/testcluster"
	"storebench/internal/powercut/powercutcmd"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
	"storebench/internal/text/suggest"
)

func init() {
	// The help lists commands in the order in which they are added, with the most common one first.
	cobra.EnableCommandSorting = false
}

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
		RunE:          command.ShowHelp,
	}
	root.SetVersionTemplate("{{.Version}}")
	root.Flags().Bool("version", false, "print the version") // without cobra's -v, which is --verbose elsewhere
	root.SetFlagErrorFunc(command.FlagError)
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) { writeHelp(cmd.OutOrStdout(), cmd) })

	addGroup(root, "Choose a volume:", newCheck(), newBench(), newPlan(), k8scmd.New(newPodCheck))
	addGroup(root, "Diagnose an incident:", doctorcmd.New())
	addGroup(root, "Saved runs:", newReport(), newCompare())
	addGroup(root, "Other commands:", simulatecmd.New(), powercutcmd.New(), newProfiles(), newClean(), newVersion())
	root.SetHelpCommandGroupID("Other commands:")
	root.SetCompletionCommandGroupID("Other commands:")
	root.AddCommand(newWorker(), newRaftServer(), k8scmd.NewHold())

	wrapArgErrors(root)
	return root
}

// addGroup adds commands that the help lists together under title, in the given order.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
	}
	root.AddCommand(commands...)
}

// wrapArgErrors turns the argument errors of cmd and its subcommands into usage errors with a hint.
func wrapArgErrors(cmd *cobra.Command) {
	if validate := cmd.Args; validate != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if err := validate(cmd, args); err != nil {
				return cmderr.Usagef("%w%s (see: %s --help)", err, suggestCommand(cmd, args), cmd.CommandPath())
			}
			return nil
		}
	}
	for _, sub := range cmd.Commands() {
		wrapArgErrors(sub)
	}
}

// suggestCommand returns a hint if the first argument is a synonym of a subcommand of cmd, a path that lacks
// the command check, or a mistyped subcommand. Otherwise it returns "".
func suggestCommand(cmd *cobra.Command, args []string) string {
	if len(args) == 0 {
		return ""
	}
	typed := args[0]
	var names []string
	for _, sub := range cmd.Commands() {
		if slices.Contains(sub.SuggestFor, typed) {
			return command.DidYouMean(sub.Name())
		}
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	if len(names) == 0 {
		return ""
	}
	isPath := strings.ContainsRune(typed, filepath.Separator)
	if isPath && !cmd.HasParent() {
		return command.DidYouMean(escape.ShellJoin("check", typed))
	}
	return command.DidYouMean(suggest.Nearest(typed, names))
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
