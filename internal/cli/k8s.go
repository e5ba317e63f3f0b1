package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/engine"
	"storebench/internal/input"
	"storebench/internal/k8s"
	"storebench/internal/k8s/manifest"
	"storebench/profiles"
)

func newK8s() *cobra.Command {
	return newParent("k8s", "Check Kubernetes storage classes", newK8sCheck(), newManifests(), newCollect())
}

// manifestTTL is how long Kubernetes keeps a finished job, and with it the log that holds the result.
const manifestTTL = 24 * time.Hour

func newManifests() *cobra.Command {
	var f jobFlags
	cmd := &cobra.Command{
		Use:   "manifests --storage-class CLASS[,CLASS...] --image IMAGE [-- FLAG...]",
		Short: "Print a job per storage class",
		Long: `Print the jobs of storebench k8s check without contacting a cluster. Flags after
-- are passed to storebench check. Each pod has an ephemeral claim. Its exit code
and termination message give the verdict, and its log contains the run for
storebench k8s collect.

Guide: docs/ci.md`,
		Example: `  # Check two storage classes and rank them
  storebench k8s manifests --storage-class gp3,premium --size 20Gi --image storebench:1.0 | kubectl apply -f -
  kubectl get jobs -l app.kubernetes.io/name=storebench --watch
  mkdir -p runs
  kubectl logs --tail=-1 --prefix -l app.kubernetes.io/name=storebench | storebench k8s collect --dir runs
  kubectl delete job -l app.kubernetes.io/name=storebench`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && cmd.ArgsLenAtDash() != 0 {
				return usagef("unexpected argument %q: flags of storebench check go after --", args[0])
			}
			f.Args, f.TTL = args, manifestTTL
			if slices.Contains(f.Classes, allClasses) {
				return usagef("--storage-class all needs a cluster: name the classes (kubectl get storageclass), or use storebench k8s check")
			}
			if err := f.load(cmd); err != nil {
				return err
			}
			if err := f.parseCheckArgs(cmd.Context(), nil); err != nil {
				return err
			}
			if !cmd.Flags().Changed("deadline") {
				f.Deadline = max(f.Deadline, f.checkTime+5*time.Minute)
			}
			jobs, err := f.jobs()
			if err != nil {
				return err
			}
			return manifest.Write(cmd.OutOrStdout(), jobs...)
		},
	}
	suggestDash(cmd)
	flags := cmd.Flags()
	f.addTo(flags)
	flags.DurationVar(&f.Deadline, "deadline", 15*time.Minute, "maximum `TIME` of a job, including the wait for its volume; the default grows for a longer check")
	return cmd
}

// suggestDash makes cmd point to "--" when it gets a flag of check, which its pods run.
func suggestDash(cmd *cobra.Command) {
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
			name := unknown.GetSpecifiedName()
			if newCheck().Flags().Lookup(name) != nil && !slices.Contains(localCheckFlags, name) {
				return usagef("--%s is a flag of storebench check: put it at the end, after --", name)
			}
		}
		return flagError(cmd, err)
	})
}

// allClasses is the value of --storage-class that selects every class of the cluster.
const allClasses = "all"

// jobFlags are the flags that k8s check and k8s manifests share.
type jobFlags struct {
	manifest.Options
	overrides string

	// parseCheckArgs sets these.
	request   *engine.Request // the check that each pod runs
	checkTime time.Duration   // the longest that it may take, including startup
}

// imageEnv is the environment variable with the default of --image.
const imageEnv = "STOREBENCH_IMAGE"

func (f *jobFlags) addTo(flags *pflag.FlagSet) {
	flags.StringSliceVar(&f.Classes, "storage-class", nil, "`LIST` of storage classes to check")
	flags.StringVar(&f.Image, "image", os.Getenv(imageEnv), "container `IMAGE` with storebench as its entry point (default: $"+imageEnv+")")
	flags.StringVarP(&f.Namespace, "namespace", "n", "", "`NAME` of the namespace (default: that of kubectl's context)")
	flags.StringVar(&f.Size, "size", "20Gi", "`SIZE` of each claim; use the production size, because it determines the speed of some classes")
	flags.StringSliceVar(&f.Nodes, "node", nil, "check each class on each node in this `LIST`")
	flags.StringSliceVar(&f.Zones, "zone", nil, "check each class in each zone in this `LIST`")
	flags.StringVar(&f.Profile, "profile", profiles.Default, "`NAME` of a built-in profile")
	flags.StringVar(&f.overrides, "overrides", "", "merge a partial Pod into each pod: a YAML or JSON `FILE`, or inline {...}; the container is named "+manifest.Container)
}

// load validates the flags and reads the overrides.
func (f *jobFlags) load(cmd *cobra.Command) (err error) {
	switch {
	case f.Image == "":
		return usagef("--image is missing: pass a storebench image that the nodes can pull; make image builds one")
	case !slices.Contains(profiles.Names(), f.Profile):
		return usagef("--profile %q: the image has only the built-in profiles: %s", f.Profile, strings.Join(profiles.Names(), ", "))
	case cmd.Flags().Changed("node") && len(f.Nodes) == 0, cmd.Flags().Changed("zone") && len(f.Zones) == 0:
		return usagef("--node or --zone is empty: pass at least one, or omit the flag")
	case f.overrides == "":
		return rejectEmpty(cmd, "overrides")
	}
	f.Overrides, err = readOverrides(cmd.Context(), f.overrides)
	return err
}

// maxOverridesSize is the size limit of an --overrides file in bytes. No Kubernetes object is larger.
const maxOverridesSize = 2 << 20

// readOverrides returns value if it is an inline object, and otherwise the file that it names.
func readOverrides(ctx context.Context, value string) ([]byte, error) {
	if strings.HasPrefix(strings.TrimSpace(value), "{") {
		return []byte(value), nil
	}
	file, err := input.Open(ctx, value, "overrides")
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxOverridesSize+1))
	if len(data) > maxOverridesSize {
		return nil, usagef("--overrides %s: the file is too large", value)
	}
	return data, err
}

// localCheckFlags are the flags of check that name files or servers outside the pod.
var localCheckFlags = []string{
	"output", "json", "memory-dir", "nats-config", "nats-server", "baseline", "fail-on-regression", "workload-from", "creds",
	"skip-if-exists", "max-footprint",
}

// conflictingCheckFlags are the flags of check that a job rejects because they conflict with
// its deadline or exit code.
var conflictingCheckFlags = []string{"fail-on", "precondition"}

// jobStartupMargin is the time that a job gets for container startup and preflight, on top of the
// check's maximum duration.
const jobStartupMargin = 30 * time.Second

// parseCheckArgs validates the flags after "--" as check does in the pod, and sets the request and
// its time. It also rejects the flags named in reserved.
func (f *jobFlags) parseCheckArgs(ctx context.Context, reserved []string) (err error) {
	var flags checkFlags
	check := flags.command()
	check.SetContext(ctx)
	normalizeDurations(check)
	if err := check.ParseFlags(f.Args); err != nil {
		return usagef("after --: %w", flagError(check, err))
	}
	if args := check.Flags().Args(); len(args) > 0 {
		return usagef("after --: unexpected argument %q; the pod checks its own volume", args[0])
	}
	for _, name := range slices.Concat(localCheckFlags, reserved, []string{"profile"}) {
		switch {
		case !check.Flags().Changed(name):
		case name == "profile", name == "output", name == "fail-on":
			return usagef("--%s is not supported after --: put it before", name)
		case name == "workload-from":
			return usagef("--workload-from is not supported after --: pass the flags that storebench plan --requirements --workload-from prints")
		default:
			return usagef("--%s is not supported after --", name)
		}
	}
	for _, flag := range settingsFlags {
		if isSettingsFile(flags.workload[flag.name]) {
			return usagef("--%s FILE is not supported after --: pass the settings as KEY=VALUE", flag.name)
		}
	}
	for _, label := range flags.labels {
		key, _, _ := strings.Cut(label, "=")
		setsNode := key == "node" && f.Nodes != nil
		setsZone := key == "zone" && f.Zones != nil
		if key == "storage-class" || setsNode || setsZone {
			return usagef("after --: the label %q is set by storebench", key)
		}
	}
	if err := check.Flags().Set("profile", f.Profile); err != nil {
		return err
	}
	if f.request, err = flags.request(check, []string{manifest.DataDir}); err != nil {
		return usagef("after --: %w", err)
	}
	limit, err := engine.TimeLimit(*f.request)
	if err != nil {
		return asUsage(err)
	}
	f.checkTime = limit + jobStartupMargin
	return nil
}

// jobs builds the jobs, and returns a usage error unless the check fits their claims and pods.
func (f *jobFlags) jobs() ([]manifest.Job, error) {
	jobs, err := manifest.Jobs(f.Options)
	if err == nil {
		err = k8s.CheckFit(jobs[0], *f.request) // all have the same resources
	}
	if err != nil {
		return nil, asUsage(err)
	}
	return jobs, nil
}
