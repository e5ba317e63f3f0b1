package cli

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/engine/runner"
	"storebench/internal/escape"
	"storebench/internal/k8s"
	"storebench/internal/page"
	"storebench/internal/suggest"
	"storebench/internal/units"
	"storebench/results/compare"
	"storebench/results/render"
)

// k8sCheckFlags are the flags of k8s check.
type k8sCheckFlags struct {
	jobFlags
	context, kubeconfig string
	wait                time.Duration
	parallel            int
	dir                 string
	out                 outputs
}

func newK8sCheck() *cobra.Command {
	f := &k8sCheckFlags{}
	cmd := &cobra.Command{
		Use:   "check [--storage-class CLASS[,CLASS...]|all] [-- FLAG...]",
		Short: "Check and rank the storage classes of a cluster",
		Long: `Check storage classes with your own kubectl, and rank them. For each class (and
each --node or --zone) a job runs storebench check on a new volume. Without
--storage-class, list the classes. Flags after -- are passed to storebench check.

The pod meets the restricted Pod Security level. It requests 1 CPU, may use 2,
and has the memory that the check needs, at least 1Gi. --overrides changes any
of its fields, such as tolerations, nodeSelector, imagePullSecrets or resources.
A check that does not fit the claim or the memory limit is refused before a job
is created.

Jobs and claims are deleted at the end, after an error and after Ctrl-C. If
storebench is killed, Kubernetes deletes them an hour after they finish.

Exit codes: 0 every class passes (warnings included), 1 tool, kubectl or cluster
error, 2 usage, 3 a class fails, 4 a class is inconclusive or has no result,
130 interrupted.

Guide: docs/ci.md`,
		Example: `  storebench k8s check
  storebench k8s check --storage-class gp3,premium --size 20Gi --image registry.example.com/storebench:1.0
  storebench k8s check --storage-class all --fail-on warn -o classes.xml -o classes.json
  storebench k8s check --storage-class gp3,local --node worker-1,worker-2 --parallel 2
  storebench k8s check --storage-class gp3 --overrides '{spec: {tolerations: [{operator: Exists}]}}'
  storebench k8s check --storage-class gp3 --profile mine.yaml
  storebench k8s check --storage-class gp3 -- --rate 5000 --size 2KiB --streams 20 --consumers 100`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && cmd.ArgsLenAtDash() != 0 {
				return usagef("unexpected argument %q: select storage classes with --storage-class, "+
					"and put flags of storebench check after --", args[0])
			}
			f.Args = args
			return f.run(cmd)
		},
	}
	suggestDash(cmd)
	flags := cmd.Flags()
	f.addTo(cmd)
	flags.Lookup("storage-class").Usage += ", or all"
	flags.StringVar(&f.context, "context", "", "`NAME` of the kubeconfig context (default: the current one)")
	flags.StringVar(&f.kubeconfig, "kubeconfig", "", "kubeconfig `FILE` (default: that of kubectl)")
	flags.DurationVar(&f.wait, "wait", 5*time.Minute,
		"maximum `TIME` that a pod may wait for a node, its volume and the image")
	flags.IntVar(&f.parallel, "parallel", 1,
		"run up to `N` jobs at once, one per --node; volumes on a shared backend slow each other down")
	flags.StringVar(&f.dir, "dir", "", "save the result files in `DIR` (default: under ~/.local/state/storebench/runs)")
	f.out.addTo(cmd, render.ComparisonFormats)
	f.out.addFailOn(cmd)
	flags.BoolVarP(&f.out.quiet, "quiet", "q", false, "print no progress")
	return cmd
}

// abandonedJobTTL is how long Kubernetes keeps a finished job that storebench did not delete.
const abandonedJobTTL = time.Hour

func (f *k8sCheckFlags) run(cmd *cobra.Command) error {
	ctx := cmd.Context()
	if err := f.prepare(cmd); err != nil {
		return err
	}
	client := f.kubectl()
	classes, err := client.Classes(ctx)
	switch {
	case ctx.Err() != nil:
		return codeError(exitInterrupted)
	case errors.Is(err, k8s.ErrForbidden) && len(f.Classes) > 0 && f.Classes[0] != allClasses:
		// The edit role cannot list classes. A claim's events then show whether its class exists.
	case err != nil:
		return err
	case len(f.Classes) == 0:
		return f.out.write(ctx, cmd.OutOrStdout(), pageReport{classList{classes, client.Flags}})
	default:
		if f.Classes, err = selectClasses(f.Classes, classes); err != nil {
			return err
		}
	}
	f.User, f.Group = client.AssignedIDs(ctx, f.Namespace)
	jobs, err := f.jobs()
	if err != nil {
		return err
	}
	if err := client.CheckPermissions(ctx); err != nil {
		return err
	}
	for _, run := range client.ListRuns(ctx) {
		fmt.Fprintf(os.Stderr, "storebench: run %s has jobs in this namespace. If it was abandoned, delete them: %s\n",
			escape.Terminal(run), escape.Terminal(client.DeleteCommand(run)))
	}
	return f.runAndReport(cmd, &k8s.Check{
		Cluster: client, Jobs: jobs, Classes: classes, Tool: toolInfo(), Parallel: f.parallel,
		StartTimeout: f.wait, Dir: f.dir, Save: saveInDir, ErrorText: errorText,
	})
}

// prepare validates the flags without contacting the cluster.
func (f *k8sCheckFlags) prepare(cmd *cobra.Command) (err error) {
	if err := f.out.prepare(cmd.Context()); err != nil {
		return err
	}
	if len(f.Classes) == 0 {
		// An unset variable in a pipeline must not turn the gate into a listing that exits 0.
		ofGate := []string{"storage-class", "node", "zone", "image", "profile", "overrides", "fail-on"}
		hasGateFlags := slices.ContainsFunc(ofGate, cmd.Flags().Changed) || len(f.Args) > 0
		if hasGateFlags || f.out.writesFormat("junit") {
			return usagef("--storage-class is missing or empty: pass at least one class, or all")
		}
		return nil
	}
	switch {
	case f.parallel < 1:
		return usagef("--parallel %d: expected at least 1", f.parallel)
	case f.wait <= 0:
		return usagef("--wait %v: expected a positive duration", f.wait)
	}
	if err := f.load(cmd); err != nil {
		return err
	}
	f.Run, f.TTL = fmt.Sprintf("%08x", rand.Uint32()), abandonedJobTTL
	if err := f.parseCheckArgs(cmd); err != nil {
		return err
	}
	f.Deadline = f.wait + f.checkTime
	if f.out.failOn == failOnWarn { // so that the exit code of each pod agrees
		f.Args = append(f.Args, "--fail-on", failOnWarn)
	}
	if f.dir == "" {
		if f.dir, err = runsDir(); err != nil {
			return err
		}
		f.dir = filepath.Join(f.dir, "k8s-"+f.Run)
	}
	// A closed pipe must not kill the process, which would leave its jobs in the cluster.
	signal.Ignore(syscall.SIGPIPE)
	return nil
}

// runAndReport runs the check with a progress display and writes the comparison.
func (f *k8sCheckFlags) runAndReport(cmd *cobra.Command, check *k8s.Check) error {
	ctx := cmd.Context()
	progress := newProgress(os.Stderr, f.out.quiet, "running "+units.Plural(len(check.Jobs), "job"))
	check.Progress = func(message string) {
		if !f.out.quiet {
			progress.observe(runner.Progress{Note: message})
		}
	}
	check.Run(ctx)
	progress.end()
	var c *compare.Comparison
	var err error
	if ctx.Err() == nil || check.HasResults() {
		c, err = check.Compare()
	}
	if c == nil { // there is no report to list what remains in the cluster
		for _, hint := range check.RetainedVolumes() {
			fmt.Fprintf(os.Stderr, "%s: %s\n", escape.Terminal(hint.Purpose), escape.Terminal(hint.Command))
		}
		if err != nil {
			return errors.Join(err, check.CleanupErr())
		}
		return finalError(check.CleanupErr(), codeError(exitInterrupted))
	}
	writeErr := f.out.write(ctx, cmd.OutOrStdout(), render.Comparison{Comparison: c})
	if ctx.Err() != nil {
		return finalError(writeErr, codeError(exitInterrupted))
	}
	return finalError(writeErr, statusExitError(*c.Status, f.out.failOn == failOnWarn))
}

// kubectl returns a client with the user's connection flags.
func (f *k8sCheckFlags) kubectl() k8s.Kubectl {
	var k k8s.Kubectl
	flags := [][2]string{{"--kubeconfig", f.kubeconfig}, {"--context", f.context}, {"--namespace", f.Namespace}}
	for _, flag := range flags {
		if flag[1] != "" {
			k.Flags = append(k.Flags, flag[0]+"="+flag[1])
		}
	}
	return k
}

// selectClasses expands "all", and rejects classes that the cluster does not have.
func selectClasses(requested []string, available []k8s.StorageClass) ([]string, error) {
	var names []string
	for _, class := range available {
		names = append(names, class.Metadata.Name)
	}
	if len(names) == 0 {
		return nil, usagef("the cluster has no storage class: install a provisioner, " +
			"such as the CSI driver of its provider")
	}
	if slices.Equal(requested, []string{allClasses}) {
		return names, nil
	}
	for _, name := range requested {
		if !slices.Contains(names, name) {
			hint := ""
			if near := suggest.Nearest(name, names); near != "" {
				hint = fmt.Sprintf(" (did you mean %q?)", near)
			}
			return nil, usagef("the cluster has no storage class %q%s; available: %s",
				name, hint, page.JoinNames(names))
		}
	}
	return requested, nil
}

// classList is the output of k8s check without --storage-class.
type classList struct {
	Classes []k8s.StorageClass `json:"storage_classes"`

	flags []string // kubectl flags that select the cluster
}

// Page lists the classes, and the command that checks them.
func (l classList) Page() page.Page {
	p := page.Page{Command: "k8s check"}
	if len(l.Classes) == 0 {
		p.Lines = page.Lines{{Name: "classes", Value: "the cluster has none: install a provisioner"}}
		return p
	}
	var names []string
	part := page.Part{
		Title: "Storage classes", Columns: []string{"name", "provisioner", "reclaim policy", "volume binding"},
	}
	for _, c := range l.Classes {
		names = append(names, c.Metadata.Name)
		name := c.Metadata.Name
		if c.Default() {
			name += " (default)"
		}
		part.Rows = append(part.Rows, []string{name, c.Provisioner, c.ReclaimPolicy, c.VolumeBindingMode})
	}
	command := append([]string{"storebench", "k8s", "check"}, l.flags...)
	command = append(command, "--storage-class", strings.Join(names, ","), "--size", "20Gi")
	p.Lines = page.Lines{{Name: "to check", Value: "`" + escape.ShellJoin(command...) + "`"}}
	p.Parts = []page.Part{part}
	return p
}
