package cli

import (
	"errors"
	"fmt"
	"io"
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
	"storebench/internal/k8s"
	"storebench/internal/k8s/kubectl"
	"storebench/internal/k8s/manifest"
	"storebench/internal/page"
	"storebench/internal/page/html"
	"storebench/profiles"
	"storebench/results/compare"
)

// k8sCheckFlags are the flags of k8s check.
type k8sCheckFlags struct {
	pods                           manifest.Options
	context, kubeconfig, namespace string
	wait                           time.Duration
	together                       bool
	startAt, dir                   string
	out                            outputs
}

func newK8sCheck() *cobra.Command {
	f := &k8sCheckFlags{}
	cmd := &cobra.Command{
		Use:   "check [--storage-class CLASS[,CLASS...]|all] [-- FLAG...]",
		Short: "Check and rank the storage classes of a cluster",
		Long: `Check storage classes with your own kubectl, one at a time, and rank them. For
each class (and each --node or --zone) a job runs storebench check on a new
volume. Without --storage-class, list the classes. Flags after -- are passed to
storebench check.

Jobs and volumes are removed at the end, after an error and after Ctrl-C. If
storebench is killed, Kubernetes removes them an hour after they finish.

With --together, all volumes are checked a second time, concurrently, to test
whether they share a backend.

Exit codes: 0 a class sustains the workload, 1 tool, kubectl or cluster error,
2 usage, 3 every class fails, 4 no class is known to sustain the workload,
130 interrupted.`,
		Example: `  storebench k8s check
  storebench k8s check --storage-class gp3,premium --size 20Gi --image registry.example.com/storebench:1.0
  storebench k8s check --storage-class all --namespace storage-checks -o markdown=classes.md
  storebench k8s check --storage-class local-path --node worker-1,worker-2 --together
  storebench k8s check --storage-class gp3 --profile quick --cpu 1 --memory 2Gi --peer-memory 1Gi
  storebench k8s check --storage-class gp3 -- --rate 5000 --size 2KiB --streams 20 --consumers 100 --replicas 3`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if dash := cmd.ArgsLenAtDash(); len(args) > 0 && dash != 0 {
				return usagef("%q: name storage classes with --storage-class; flags of storebench check stand after two dashes", args[0])
			}
			f.pods.Args = args
			return f.run(cmd)
		},
	}
	flags := cmd.Flags()
	addPodFlags(flags, &f.pods)
	flags.Lookup("storage-class").Usage += ", or all; without it they are listed"
	flags.StringVar(&f.context, "context", "", "context of kubectl (default: the current one)")
	flags.StringVar(&f.kubeconfig, "kubeconfig", "", "file with the contexts (default: that of kubectl)")
	flags.StringVarP(&f.namespace, "namespace", "n", "", "namespace of the jobs (default: that of kubectl's context)")
	flags.DurationVar(&f.wait, "wait", 5*time.Minute, "how long a pod may wait for its volume, a node and the image")
	addTogetherFlags(flags, &f.together, &f.startAt)
	flags.StringVar(&f.dir, "dir", "", "where the runs are saved (default: a directory beside the runs of storebench check)")
	f.out.addTo(cmd, pageFormats)
	flags.BoolVarP(&f.out.quiet, "quiet", "q", false, "show no progress")
	return cmd
}

// abandonedJobTTL is how long Kubernetes keeps a finished job that storebench did not remove.
const abandonedJobTTL = time.Hour

func (f *k8sCheckFlags) run(cmd *cobra.Command) error {
	turn, err := f.prepare(cmd)
	if err != nil {
		return err
	}
	client := f.kubectl()
	classes, err := client.Classes(cmd.Context())
	switch {
	case cmd.Context().Err() != nil:
		return codeError(exitInterrupted)
	case errors.Is(err, kubectl.ErrForbidden) && len(f.pods.Classes) > 0 && f.pods.Classes[0] != "all":
		fmt.Fprintf(os.Stderr, "storebench: whether the storage classes exist, and keep their volumes, is not known: %s\n", errorText(err))
	case err != nil:
		return err
	case len(f.pods.Classes) == 0:
		return f.out.write(cmd.Context(), cmd.OutOrStdout(), pageRenderer(classList{classes, client.Flags}))
	default:
		if f.pods.Classes, err = selectClasses(f.pods.Classes, classes); err != nil {
			return err
		}
	}
	if err := manifest.Write(io.Discard, f.pods); err != nil {
		return asUsage(err)
	}
	if err := client.CheckPermissions(cmd.Context()); err != nil {
		return err
	}
	for _, run := range client.ListRuns(cmd.Context()) {
		fmt.Fprintf(os.Stderr, "storebench: run %s has jobs here. If nobody waits for them, remove them: %s\n", html.Visible(run), html.Visible(client.RemoveCommand(run)))
	}
	return f.runAndReport(cmd, &k8s.Check{
		Kubectl: client, Pods: f.pods, Classes: classes, Tool: tool(), Together: f.together,
		RunTime: turn, StartTimeout: f.wait, Dir: f.dir, Save: saveInDir, ErrorText: errorText,
	})
}

// runAndReport runs the check with a progress display and writes the comparison.
func (f *k8sCheckFlags) runAndReport(cmd *cobra.Command, check *k8s.Check) error {
	ctx := cmd.Context()
	progress := newProgress(os.Stderr, f.out.quiet, "starting the first job")
	check.Status = func(message string) { progress.observe(runner.Progress{Step: message}) }
	check.Log = func(message string) {
		if !f.out.quiet {
			progress.observe(runner.Progress{Note: message})
		}
	}
	err := check.Run(ctx)
	progress.end()
	var c *compare.Comparison
	if err == nil && (ctx.Err() == nil || check.HasResults()) {
		c, err = check.Compare()
	}
	if c == nil { // there is no report to list what remains in the cluster
		for _, hint := range check.RetainedVolumes() {
			fmt.Fprintf(os.Stderr, "%s: %s\n", html.Visible(hint.Purpose), html.Visible(hint.Command))
		}
		if err != nil {
			return errors.Join(err, check.CleanupErr())
		}
		return finalError(check.CleanupErr(), codeError(exitInterrupted))
	}
	writeErr := f.out.write(ctx, cmd.OutOrStdout(), f.out.comparison(c))
	if ctx.Err() != nil {
		return finalError(writeErr, codeError(exitInterrupted))
	}
	return finalError(writeErr, statusExitError(*c.Status, false))
}

// prepare validates the flags without contacting the cluster, and returns the maximum duration of a check.
func (f *k8sCheckFlags) prepare(cmd *cobra.Command) (turn time.Duration, err error) {
	if err := f.out.check(cmd.Context()); err != nil || len(f.pods.Classes) == 0 {
		return 0, err
	}
	if cmd.Flags().Changed("start-at") && !f.together {
		return 0, usagef("--start-at goes with --together")
	}
	if err := checkPods(f.pods); err != nil {
		return 0, err
	}
	if turn, err = turnDuration(f.pods); err != nil {
		return 0, err
	}
	f.pods.Run = fmt.Sprintf("%08x", rand.Uint32())
	if f.dir == "" {
		if f.dir, err = runsDir(); err != nil {
			return 0, err
		}
		f.dir = filepath.Join(f.dir, "k8s-"+f.pods.Run)
	}
	f.pods.Keep, f.pods.Deadline = abandonedJobTTL, f.wait+turn
	if f.together {
		f.pods.Deadline = f.wait
		err = scheduleTurns(&f.pods, f.startAt)
	}
	// A closed pipe must not kill the program, which would leave its jobs in the cluster.
	signal.Ignore(syscall.SIGPIPE)
	return turn, err
}

// kubectl returns a client with the user's connection flags.
func (f *k8sCheckFlags) kubectl() kubectl.Kubectl {
	var k kubectl.Kubectl
	for _, flag := range [][2]string{{"--kubeconfig", f.kubeconfig}, {"--context", f.context}, {"--namespace", f.namespace}} {
		if flag[1] != "" {
			k.Flags = append(k.Flags, flag[0]+"="+flag[1])
		}
	}
	return k
}

// selectClasses expands "all", and rejects classes that the cluster does not have.
func selectClasses(requested []string, available []kubectl.Class) ([]string, error) {
	var names []string
	for _, class := range available {
		names = append(names, class.Metadata.Name)
	}
	if len(names) == 0 {
		return nil, usagef("the cluster has no storage class: install a provisioner, such as the CSI driver of its provider")
	}
	if slices.Equal(requested, []string{"all"}) {
		return names, nil
	}
	for _, name := range requested {
		if !slices.Contains(names, name) {
			near := profiles.Nearest(name, names)
			return nil, usagef("the cluster has no storage class %q%s: it has %s", name, page.If(near != "", " (did you mean %q?)", near), page.Names(names))
		}
	}
	return requested, nil
}

// classList is the output of k8s check without --storage-class.
type classList struct {
	Classes []kubectl.Class `json:"storage_classes"`

	flags []string // kubectl flags that select the cluster
}

// Page lists the classes, and the command that checks them.
func (l classList) Page() page.Page {
	p := page.Page{Command: "k8s check", Lines: page.Lines{{Name: "classes", Value: "the cluster has none: install a provisioner"}}}
	if len(l.Classes) == 0 {
		return p
	}
	var names []string
	part := page.Part{Title: "Storage classes", Columns: []string{"name", "provisioner", "reclaim policy", "volume binding"}}
	for _, c := range l.Classes {
		names = append(names, c.Metadata.Name)
		part.Rows = append(part.Rows, []string{c.Metadata.Name + page.If(c.Default(), " (default)"), c.Provisioner, c.ReclaimPolicy, c.VolumeBindingMode})
	}
	p.Lines = page.Lines{{Name: "to check", Value: "`" + html.Command(slices.Concat([]string{"storebench", "k8s", "check"}, l.flags, []string{"--storage-class", strings.Join(names, ","), "--size", "20Gi"})...) + "`"}}
	p.Parts = []page.Part{part}
	return p
}
