package cli

import (
	"bytes"
	"cmp"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/k8s/manifest"
	"storebench/profiles"
	"storebench/results/compare"
)

// finishedJobTTL is how long Kubernetes keeps a finished job, and with it the log that holds the result.
const finishedJobTTL = 24 * time.Hour

func newK8s() *cobra.Command {
	return newParent("k8s", "Choose a storage class of a Kubernetes cluster, and watch its volumes", newK8sCheck(), newManifests(), newCollect())
}

func newManifests() *cobra.Command {
	var o manifest.Options
	var s manifest.Sidecar
	var watch, together bool
	var startAt string
	cmd := &cobra.Command{
		Use:   "manifests {--storage-class CLASS[,CLASS...] | --watch} --image IMAGE [-- FLAG...]",
		Short: "Write a job for each storage class, or a sidecar that runs storebench monitor",
		Long: `Write a Job for each storage class, and with --node or --zone for each of these. Nothing
is sent anywhere: the manifests go to stdout. storebench k8s check does all that follows.

The pod has a claim of its own, which Kubernetes removes with it. It does
not run as root, and its requests are its limits. Its exit code is the verdict's,
its termination message says why, and its log holds the run for storebench k8s collect.
What follows two dashes goes to storebench check.

With --together each job checks its volume twice: alone, in its turn, and then at the
same moment as all others. storebench compare --interference says from these runs
whether the volumes slow each other down, as those do that share a backend.

With --watch it writes a patch that adds storebench monitor to the pods of a StatefulSet
of nats-servers, on their own volumes. The pods restart one after the other. What
follows two dashes then goes to storebench monitor.`,
		Example: `  storebench k8s manifests --storage-class gp3,premium --size 20Gi --image storebench:1.0 | kubectl apply -f -
  storebench k8s manifests --storage-class local-path --node worker-1,worker-2 --image storebench:1.0 -- --server-version 2.12.4
  kubectl get jobs -l app.kubernetes.io/name=storebench --watch
  mkdir -p runs
  kubectl logs --tail=-1 --prefix -l app.kubernetes.io/name=storebench | storebench k8s collect --dir runs
  kubectl delete job -l app.kubernetes.io/name=storebench

  storebench k8s manifests --together --storage-class gp3 --node worker-1,worker-2 --image storebench:1.0 | kubectl apply -f -
  kubectl wait --for=condition=complete --timeout=1h job -l app.kubernetes.io/component=together
  mkdir -p alone together
  kubectl logs --tail=-1 --prefix -c alone -l app.kubernetes.io/component=together | storebench k8s collect --dir alone
  kubectl logs --tail=-1 --prefix -c together -l app.kubernetes.io/component=together | storebench k8s collect --dir together
  storebench compare --interference alone -- together

  storebench k8s manifests --watch --statefulset nats --volume nats-js --image storebench:1.0 >sidecar.yaml
  kubectl patch statefulset nats --patch-file sidecar.yaml`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if dash := cmd.ArgsLenAtDash(); len(args) > 0 && dash != 0 {
				return usagef("%q: flags of storebench check or monitor stand after two dashes", args[0])
			}
			if err := checkPods(o); err != nil {
				return err
			}
			if err := checkManifestFlags(cmd.Flags(), watch); err != nil {
				return err
			}
			if cmd.Flags().Changed("start-at") && !together {
				return usagef("--start-at goes with --together; of a single check it stands after two dashes")
			}
			if watch {
				s.Args, s.Image, s.Namespace = args, o.Image, o.Namespace
				if cmd.Flags().Changed("cpu") {
					s.CPU = o.CPU
				}
				if cmd.Flags().Changed("memory") {
					s.Memory = o.Memory
				}
				return writeBuffered(cmd, func(w io.Writer) error { return manifest.WriteSidecar(w, s) })
			}
			o.Args, o.Keep = args, finishedJobTTL
			if together {
				if err := scheduleTurns(&o, startAt); err != nil {
					return err
				}
			}
			return writeBuffered(cmd, func(w io.Writer) error { return manifest.Write(w, o) })
		},
	}
	flags := cmd.Flags()
	addPodFlags(flags, &o)
	flags.Lookup("cpu").Usage += "; the default for the sidecar is 100m"
	flags.Lookup("memory").Usage += "; the default for the sidecar is 128Mi"
	flags.StringVar(&o.Namespace, "namespace", "", "namespace (default: that of kubectl's context)")
	flags.DurationVar(&o.Deadline, "deadline", 15*time.Minute, "how long a job may take, including the wait for its volume")
	addTogetherFlags(flags, &together, &startAt)
	flags.BoolVar(&watch, "watch", false, "write a sidecar for running nats-servers instead of jobs")
	addSidecarFlags(flags, &s)
	return cmd
}

// addPodFlags adds the flags that select the volumes and configure the pods.
func addPodFlags(flags *pflag.FlagSet, o *manifest.Options) {
	flags.StringSliceVar(&o.Classes, "storage-class", nil, "storage classes to check")
	flags.StringVar(&o.Image, "image", os.Getenv(imageEnv), "container image with storebench as its entry point; deploy/Containerfile builds one (default: $"+imageEnv+")")
	flags.StringVar(&o.Size, "size", "20Gi", "size of the claims; some classes are faster when larger, so use the size that the server will have")
	flags.StringSliceVar(&o.Nodes, "node", nil, "one job for each of these nodes")
	flags.StringSliceVar(&o.Zones, "zone", nil, "one job for each of these zones")
	flags.StringVar(&o.Profile, "profile", "raft", "what is asked of the volumes: a built-in profile")
	flags.StringVar(&o.CPU, "cpu", "2", "CPUs of a pod, as request and as limit")
	flags.StringVar(&o.Memory, "memory", "4Gi", "memory of a pod, as request and as limit")
	flags.StringVar(&o.PeerMemory, "peer-memory", "2Gi", "how much of this memory the Raft servers that are not on the volume may use")
}

func addTogetherFlags(flags *pflag.FlagSet, together *bool, startAt *string) {
	flags.BoolVar(together, "together", false, "check each volume alone, one after the other, and then all at the same time")
	flags.StringVar(startAt, "start-at", "+5m", "with --together: when the first check begins; by then all pods must have their volumes and the image")
}

// imageEnv is the environment variable with the default of --image.
const imageEnv = "STOREBENCH_IMAGE"

// checkPods validates the image and the profile.
func checkPods(o manifest.Options) error {
	if o.Image == "" {
		return usagef("--image is missing: name the container image with storebench, such as registry.example.com/storebench:1.0; docker build -f deploy/Containerfile makes one, and the nodes must be able to pull it")
	}
	if !slices.Contains(profiles.Names(), o.Profile) {
		return usagef("--profile %q: the image has only the built-in ones: %q", o.Profile, profiles.Names())
	}
	return nil
}

// turnMargin is added to a check's budget for container startup and preflight, which must not
// overlap with another volume's turn.
const turnMargin = 30 * time.Second

// scheduleTurns sets the start time and turn length for --together.
func scheduleTurns(o *manifest.Options, startAt string) error {
	profile, err := profiles.Load(o.Profile)
	if err != nil {
		return err
	}
	if profile.Rounds < compare.MinRounds {
		return usagef("--profile %s has %d rounds, and it takes %d to say whether volumes slow each other down: take raft, with -- --probe fsync,block-write --duration 30s for a short check", o.Profile, profile.Rounds, compare.MinRounds)
	}
	if o.Turn, err = turnDuration(*o); err != nil {
		return err
	}
	if o.Start, err = parseStart(startAt, time.Now()); err != nil {
		return err
	}
	o.Deadline += time.Until(o.Start)
	return nil
}

// turnDuration returns the maximum duration of a check. It validates the flags after "--".
func turnDuration(o manifest.Options) (time.Duration, error) {
	check := newCheck()
	normalizeDurations(check)
	if err := check.ParseFlags(o.Args); err != nil {
		return 0, usagef("after the two dashes: %w", flagError(check, err))
	}
	if args := check.Flags().Args(); len(args) > 0 {
		return 0, usagef("after the two dashes: %q is no flag, and the pod has its directory", args[0])
	}
	if check.Flags().Changed("profile") {
		return 0, usagef("--profile stands before the two dashes")
	}
	for _, name := range []string{"start-at", "fail-on", "precondition"} {
		if check.Flags().Changed(name) {
			return 0, usagef("--%s cannot stand after the two dashes here: each check has its turn", name)
		}
	}
	profile, err := profiles.Load(o.Profile)
	if err != nil {
		return 0, err
	}
	profile.Workload.Sync = cmp.Or(check.Flags().Lookup("sync").Value.String(), profile.Workload.Sync)
	profile.Resolve(false) // sync always takes longer
	budget, err := check.Flags().GetDuration("duration")
	return cmp.Or(budget, time.Duration(profile.MaxDuration)) + turnMargin, err
}

// addSidecarFlags adds the flags that apply only with --watch.
func addSidecarFlags(flags *pflag.FlagSet, s *manifest.Sidecar) {
	s.CPU, s.Memory = "100m", "128Mi"
	flags.StringVar(&s.StatefulSet, "statefulset", "nats", "with --watch: that of the nats-servers")
	flags.StringVar(&s.Volume, "volume", "nats-js", "with --watch: the volume of their JetStream stores, by its name in the pod")
	flags.Int64Var(&s.User, "user", 0, "with --watch: the user that nats-server runs as, a number; kubectl exec nats-0 -c nats -- id -u tells it")
	flags.BoolVar(&s.Ready, "ready", false, "with --watch: a pod whose volume gives no answer is not ready, so that its services send it no new clients and a rolling update waits")
}

// checkManifestFlags rejects job flags with --watch, and sidecar flags without it.
func checkManifestFlags(flags *pflag.FlagSet, watch bool) error {
	relation := "without"
	others := []string{"statefulset", "volume", "user", "ready"}
	if watch {
		relation = "with"
		others = []string{"storage-class", "size", "node", "zone", "profile", "peer-memory", "deadline", "together", "start-at"}
	}
	for _, name := range others {
		if flags.Changed(name) {
			return usagef("--%s does not go %s --watch", name, relation)
		}
	}
	return nil
}

// writeBuffered prints the output of write only if it succeeds. Its failure is a usage error.
func writeBuffered(cmd *cobra.Command, write func(io.Writer) error) error {
	var out bytes.Buffer
	if err := write(&out); err != nil {
		return asUsage(err)
	}
	_, err := cmd.OutOrStdout().Write(out.Bytes())
	return err
}
