package k8scmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/engine/runner"
	"storebench/internal/k8s"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/comparereport"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
	"storebench/internal/text/suggest"
	"storebench/internal/text/units"
)

// CheckFlags are the flags of k8s check.
type CheckFlags struct {
	JobFlags
	context    string // of the kubeconfig
	kubeconfig string
	wait       time.Duration
	parallel   int
	serverFlag int // --servers before "--"; 0 if it was not given
	rehearse   bool
	dir        string // for the result files
	history    command.HistoryFlags
	out        command.Outputs

	usesStateDir bool // dir is below runsDir
}

func newK8sCheck(newCheck func() Check) *cobra.Command {
	f := &CheckFlags{JobFlags: JobFlags{NewCheck: newCheck}}
	cmd := &cobra.Command{
		Use:   "check [--storage-class CLASS[,CLASS...]|all] [-- FLAG...]",
		Short: "Check and rank the storage classes of a cluster",
		Long: `Check storage classes with your own kubectl, and rank them. For each class (and
each --node or --zone) a job runs storebench check on a new volume. Without
--storage-class, list the classes. Flags after -- are passed to storebench check.

With --servers N, or a profile that has servers, each class gets N jobs, on
different nodes where there are enough. Their claims are checked together through
kubectl exec, which shows whether they share a limit. --node then lists the nodes
that they may use. --rehearse then runs a real server in each pod.

The pod meets the restricted Pod Security level. It requests 1 CPU, may use 2,
and has the memory that the check needs, at least 1Gi. --overrides changes any
of its fields, such as tolerations, nodeSelector, imagePullSecrets or resources.
A check that does not fit the claim or the memory limit is refused before a job
is created.

With --history, each class is also compared with its earlier runs. A class that
regressed, or whose pod lacked CPU time, is checked once more on a new volume.

Jobs and claims are deleted at the end, after an error and after Ctrl-C. If
storebench is killed, Kubernetes deletes them within an hour after they finish.

Exit codes: 0 every class passes (warnings included), 1 tool, kubectl or cluster
error, 2 usage, 3 a class fails or has regressed, 4 a class is inconclusive or
has no result, 130 interrupted.

Guide: docs/ci.md#kubernetes-storage-classes`,
		Example: `  storebench k8s check
  storebench k8s check --storage-class gp3,premium --size 20Gi --image registry.example.com/storebench:1.0
  storebench k8s check --storage-class all --fail-on warn -o classes.xml -o classes.json
  storebench k8s check --storage-class ceph-block --servers 3
  storebench k8s check --storage-class gp3 --servers 3 --rehearse -- --memory-limit 8GiB
  storebench k8s check --storage-class gp3,premium --history history
  storebench k8s check --storage-class gp3,local --node worker-1,worker-2 --parallel 2
  storebench k8s check --storage-class gp3 --overrides '{spec: {tolerations: [{operator: Exists}]}}'
  storebench k8s check --storage-class gp3 --profile mine.yaml
  storebench k8s check --storage-class gp3 -- --rate 5000 --size 2KiB --streams 20 --consumers 100`,
		RunE: f.run,
	}
	cmd.SetFlagErrorFunc(jobFlagError)
	f.AddTo(cmd)
	return cmd
}

// AddTo adds the flags to cmd.
func (f *CheckFlags) AddTo(cmd *cobra.Command) {
	f.JobFlags.addTo(cmd)
	flags := cmd.Flags()
	flags.Lookup("storage-class").Usage += ", or all"
	flags.StringVar(&f.context, "context", "", "`NAME` of the kubeconfig context (default: the current one)")
	flags.StringVar(&f.kubeconfig, "kubeconfig", "", "kubeconfig `FILE` (default: that of kubectl)")
	command.AddFlagWithDefault(cmd, &f.wait, "wait", 5*time.Minute, command.ParseDuration,
		"maximum `TIME` that a pod may wait for a node, its volume and the image")
	command.AddFlag(cmd, &f.serverFlag, "servers", command.WholeNumber(1, workload.MaxServers),
		"check `N` claims of each class together, one for each server of the cluster")
	flags.BoolVar(&f.rehearse, "rehearse", false, "then kill and replace real servers in the pods: docs/rehearsal.md")
	command.AddFlagWithDefault(cmd, &f.parallel, "parallel", 1, command.AnyWholeNumber,
		"run up to `N` checks at once, one per --node; volumes on a shared backend slow each other down")
	flags.StringVar(&f.dir, "dir", "", "save the result files in `DIR` (default: under ~/.local/state/storebench/runs)")
	f.history.AddTo(cmd)
	f.out.AddTo(cmd, report.ComparisonFormats)
	f.out.AddFailOn(cmd)
	f.out.AddQuiet(cmd)
}

// abandonedJobTTL is how long Kubernetes keeps a finished job that storebench did not delete.
const abandonedJobTTL = time.Hour

func (f *CheckFlags) run(cmd *cobra.Command, args []string) error {
	if hasArgsBeforeDash(cmd, args) {
		return cmderr.Usagef("unexpected argument %q: select storage classes with --storage-class, "+
			"and put flags of storebench check after --", args[0])
	}
	f.Args = args
	if err := f.out.Prepare(cmd.Context()); err != nil {
		return err
	}
	if len(f.Classes) == 0 {
		return f.listClasses(cmd)
	}
	return f.checkClasses(cmd)
}

// listClasses prints the storage classes of the cluster. It returns a usage error if the other flags show
// that a check was intended: an unset variable in a pipeline must not turn a gate into a listing that exits
// 0.
func (f *CheckFlags) listClasses(cmd *cobra.Command) error {
	checkOnlyFlags := []string{
		"storage-class", "node", "zone", "image", "profile", "overrides", "fail-on", "history", "fail-on-regression",
		"servers", "rehearse",
	}
	hasCheckFlags := slices.ContainsFunc(checkOnlyFlags, cmd.Flags().Changed) || len(f.Args) > 0
	if hasCheckFlags || f.out.WritesFormat("junit") {
		return cmderr.Usagef("--storage-class is missing or empty: pass at least one class, or all")
	}
	ctx := cmd.Context()
	client := f.kubectl()
	classes, err := client.Classes(ctx)
	if ctx.Err() != nil {
		return command.CodeError(command.ExitInterrupted)
	}
	if err != nil {
		return err
	}
	return f.out.WriteDiagnosis(cmd, classList{classes, client.Flags}, results.Pass)
}

// checkClasses runs the jobs for the requested storage classes, and reports their ranking.
func (f *CheckFlags) checkClasses(cmd *cobra.Command) error {
	ctx := cmd.Context()
	if err := f.PrepareJobOptions(cmd); err != nil {
		return err
	}
	history, err := f.history.Load(ctx)
	if err != nil {
		return err
	}
	// A closed pipe must not kill the process, which would leave its jobs in the cluster.
	signal.Ignore(syscall.SIGPIPE)
	client := f.kubectl()
	available, err := f.resolveClasses(ctx, client)
	if err != nil {
		return err
	}
	f.User, f.Group = client.AssignedIDs(ctx, f.Namespace)
	typeNotes := f.findVolumeTypes(available)
	jobs, err := f.Jobs()
	if err != nil {
		return err
	}
	if err := client.CheckPermissions(ctx, f.Servers); err != nil {
		return err
	}
	for _, run := range client.ListRuns(ctx) {
		fmt.Fprintf(os.Stderr, "storebench: run %s has jobs in this namespace. If it was abandoned, delete them: %s\n",
			escape.Terminal(run), escape.Terminal(client.DeleteCommand(run)))
	}
	check := &k8s.Check{
		Cluster:       client,
		Jobs:          jobs,
		Classes:       available,
		Notes:         typeNotes,
		Tool:          command.ToolInfo(),
		Parallel:      f.parallel,
		StartTimeout:  f.wait,
		CheckTogether: f.checkTogether,
		Dir:           f.dir,
		Save:          f.save,
		History:       history,
		ErrorText:     command.ErrorText,
	}
	f.runWithProgress(ctx, check)
	return f.report(cmd, check)
}

// save saves the run of a job in dir. If the user chose that directory, it also saves the run where report finds it.
func (f *CheckFlags) save(ctx context.Context, dir string, run *results.Check) (string, error) {
	path, err := command.SaveInDir(ctx, dir, run)
	if err == nil && !f.usesStateDir {
		const announce = false
		command.SaveForReport(ctx, report.FileOf(run), announce)
	}
	return path, err
}

// PrepareJobOptions validates the flags, and completes the options of the jobs and f.dir. It does not contact
// the cluster.
func (f *CheckFlags) PrepareJobOptions(cmd *cobra.Command) error {
	switch {
	case f.parallel < 1:
		return cmderr.Usagef("--parallel %d: expected at least 1", f.parallel)
	case f.wait <= 0:
		return cmderr.Usagef("--wait %v: expected a positive duration", f.wait)
	case f.dir != "" && f.history.Dir != "":
		return cmderr.Usagef("--dir cannot be used with --history, which has the result files")
	}
	if err := f.load(cmd); err != nil {
		return err
	}
	f.Run = fmt.Sprintf("%08x", rand.Uint32())
	f.TTL = abandonedJobTTL
	if f.serverFlag > 0 { // it comes first, so that a different number after "--" shows
		f.Args = append([]string{"--servers", strconv.Itoa(f.serverFlag)}, f.Args...)
	}
	if f.rehearse {
		f.Args = append(f.Args, "--rehearse")
	}
	if err := f.ParseCheckArgs(cmd, "rehearse"); err != nil {
		return err
	}
	f.Deadline = f.wait + f.CheckTime
	if err := f.prepareServers(); err != nil {
		return err
	}
	if f.out.FailOn == command.FailOnWarn { // so that each pod's exit code agrees with that of this command
		f.Args = append(f.Args, "--fail-on", command.FailOnWarn)
	}
	f.dir = cmp.Or(f.dir, f.history.Dir)
	if f.dir == "" {
		parent, err := command.RunsDir()
		if err != nil {
			return err
		}
		f.dir = filepath.Join(parent, "k8s-"+f.Run)
		f.usesStateDir = true
	}
	return nil
}

// resolveClasses validates f.Classes against the cluster, and expands "all" in it. It returns all storage
// classes of the cluster, or none if the user may not list them.
func (f *CheckFlags) resolveClasses(ctx context.Context, client k8s.Kubectl) ([]k8s.StorageClass, error) {
	available, err := client.Classes(ctx)
	switch {
	case ctx.Err() != nil:
		return nil, command.CodeError(command.ExitInterrupted)
	case errors.Is(err, k8s.ErrForbidden) && f.Classes[0] != allClasses:
		// Kubernetes' edit role cannot list classes. A claim's events will show whether its class exists.
		return available, nil
	case err != nil:
		return nil, err
	}
	f.Classes, err = selectClasses(f.Classes, available)
	return available, err
}

// runWithProgress runs the jobs, and displays each change of their state.
func (f *CheckFlags) runWithProgress(ctx context.Context, check *k8s.Check) {
	progress := command.NewProgress(os.Stderr, f.out.Quiet, "running "+units.Plural(len(check.Jobs), "job"))
	check.Progress = func(message string) {
		if !f.out.Quiet {
			progress.Observe(runner.Progress{Note: message})
		}
	}
	check.Run(ctx)
	progress.End()
}

// report writes the ranking of a finished check. An interrupted check gets a report only if it has a result.
// The error carries the exit code.
func (f *CheckFlags) report(cmd *cobra.Command, check *k8s.Check) error {
	ctx := cmd.Context()
	if ctx.Err() != nil && !check.HasResults() {
		printRetainedVolumes(check)
		return command.FinalError(check.CleanupErr(), command.CodeError(command.ExitInterrupted))
	}
	comparison, err := check.Compare()
	if err != nil {
		printRetainedVolumes(check)
		return errors.Join(err, check.CleanupErr())
	}
	r := comparereport.Of(comparison)
	r.More = "" // this command has no -v, so a hint names the one that does
	writeErr := f.out.Write(ctx, cmd.OutOrStdout(), r)
	if f.out.Quiet { // the result alone does not name what remains in the cluster
		printRetainedVolumes(check)
		if err := check.CleanupErr(); err != nil {
			fmt.Fprintln(os.Stderr, "storebench:", escape.Terminal(command.ErrorText(err)))
		}
	}
	if f.history.Dir != "" { // a gate whose history does not grow would stop working unnoticed
		writeErr = errors.Join(writeErr, check.SaveErr())
	}
	if ctx.Err() != nil {
		return command.FinalError(writeErr, command.CodeError(command.ExitInterrupted))
	}
	return command.FinalError(writeErr, f.out.ExitError(r))
}

// printRetainedVolumes prints the hints about volumes that remain in the cluster, for when no report
// lists them.
func printRetainedVolumes(check *k8s.Check) {
	for _, hint := range check.RetainedVolumes() {
		fmt.Fprintf(os.Stderr, "%s: %s\n", escape.Terminal(hint.Purpose), escape.Terminal(hint.Command))
	}
}

// kubectl returns a client with the user's connection flags.
func (f *CheckFlags) kubectl() k8s.Kubectl {
	var client k8s.Kubectl
	passOn := func(flag, value string) {
		if value != "" {
			client.Flags = append(client.Flags, flag+"="+value)
		}
	}
	passOn("--kubeconfig", f.kubeconfig)
	passOn("--context", f.context)
	passOn("--namespace", f.Namespace)
	return client
}

// selectClasses expands "all", and rejects classes that the cluster does not have.
func selectClasses(requested []string, available []k8s.StorageClass) ([]string, error) {
	var names []string
	for _, class := range available {
		names = append(names, class.Metadata.Name)
	}
	if len(names) == 0 {
		return nil, cmderr.Usagef("the cluster has no storage class: install a provisioner, " +
			"such as the CSI driver of its provider")
	}
	if slices.Equal(requested, []string{allClasses}) {
		return names, nil
	}
	for _, name := range requested {
		if !slices.Contains(names, name) {
			hint := command.DidYouMean(suggest.Nearest(name, names))
			return nil, cmderr.Usagef("the cluster has no storage class %q%s; available: %s",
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
	p := page.Page{Title: "Storage classes"}
	if len(l.Classes) == 0 {
		p.Answer = page.Lines{{Name: "classes", Value: "the cluster has none: install a provisioner"}}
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
	p.Answer = page.Lines{{Name: "to check", Value: "`" + escape.ShellJoin(command...) + "`"}}
	p.Parts = []page.Part{part}
	return p
}
