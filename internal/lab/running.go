//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
	"github.com/spf13/cobra"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/netcluster"
)

// runningCase is a cluster in network namespaces that storebench checks as a client, with the default
// workload. Without a cause it must pass, and with one it must warn or fail.
type runningCase struct {
	name    string
	version string        // of nats-server; empty is that of go.mod
	secure  bool          // TLS, and an operator with a credentials file
	rtt     time.Duration // between the servers; if set, the workload is light and runs for 10 s
	pooled  bool          // all servers store on one volume; the cause may then also be unknown
	flags   string        // of check, for another workload
	inject  func(*netcluster.IsolatedCluster) error
	cause   cause.Name
	servers string
}

// slowVolume is far too slow for the default workload, which needs 440 IOPS.
var slowVolume = []string{"iops 150", "flush 40ms"}

func slowVolumes(servers ...int) func(*netcluster.IsolatedCluster) error {
	return func(c *netcluster.IsolatedCluster) (err error) {
		for _, i := range servers {
			err = errors.Join(err, c.SetFaults(i, slowVolume...))
		}
		return err
	}
}

func limitPool(faults ...string) func(*netcluster.IsolatedCluster) error {
	return func(c *netcluster.IsolatedCluster) error { return c.SetFaults(0, faults...) }
}

func slowFlushes(c *netcluster.IsolatedCluster) error { return c.SetFaults(2, "flush 60ms") }

var runningCases = []runningCase{
	{name: "healthy"},
	{name: "one slow volume", inject: slowVolumes(1), cause: cause.Device, servers: "nats-1"},
	{name: "all volumes slow", inject: slowVolumes(0, 1, 2), cause: cause.Device, servers: "nats-0, nats-1, nats-2"},
	{name: "pool short of IOPS", pooled: true, inject: limitPool("flush 2ms", "iops 1500"),
		flags: "--rate 3000 --size 1500B --streams 30 --consumers 58 --max-footprint 400MiB --duration 30s", cause: cause.Device, servers: "nats-0, nats-1, nats-2"},
	{name: "pool short of throughput", pooled: true, inject: limitPool("flush 1ms", "bandwidth 20MB/s"),
		flags: "--rate 90 --size 128KiB --streams 8 --consumers 8 --max-footprint 400MiB --duration 30s", cause: cause.Device, servers: "nats-0, nats-1, nats-2"},
	// A replica of the default workload receives over 8 Mbit/s.
	{name: "slow link", inject: func(c *netcluster.IsolatedCluster) error { return c.Throttle(2, "6mbit") }, cause: cause.NetworkOrCPU, servers: "nats-2"},
	{name: "server killed midway", cause: cause.Unavailable, servers: "nats-0", inject: func(c *netcluster.IsolatedCluster) error {
		time.AfterFunc(time.Minute, func() { c.Kill(0) }) // the one that the client connects to
		return nil
	}},
	{name: "30 ms routes", rtt: 30 * time.Millisecond},
	{name: "60 ms routes", rtt: 60 * time.Millisecond},
	{name: "30 ms routes, slow flushes", rtt: 30 * time.Millisecond, inject: slowFlushes, cause: cause.Device, servers: "nats-2"},
	{name: "60 ms routes, slow flushes", rtt: 60 * time.Millisecond, inject: slowFlushes, cause: cause.Device, servers: "nats-2"},
	{name: "TLS with credentials", secure: true},
	{name: "2.10, healthy", version: "v2.10.29"},
	{name: "2.10, one slow volume", version: "v2.10.29", inject: slowVolumes(1), cause: cause.Device, servers: "nats-1"},
	{name: "2.12, healthy", version: "v2.12.4"},
	{name: "2.12, one slow volume", version: "v2.12.4", inject: slowVolumes(1), cause: cause.Device, servers: "nats-1"},
}

func newRunningCmd(r *runner) *cobra.Command {
	var keep, flags string
	cmd := r.command("running", "Check three stock servers in network namespaces as a client (root, openssl; 3 min per case)",
		func(context.Context) (cases []testCase, _ error) {
			for _, c := range runningCases {
				expected := "PASS"
				if c.cause != "" {
					expected = fmt.Sprintf("WARN or FAIL: %s (%s)", c.cause, c.servers)
				}
				cases = append(cases, testCase{c.name, expected, func(ctx context.Context, t trial) (observation, error) {
					run, err := c.check(ctx, r, t, strings.Fields(flags))
					if err == nil && keep != "" {
						err = saveResult(run, filepath.Join(keep, t.name+".json.zst"))
					}
					if err != nil {
						return observation{}, err
					}
					return c.observe(run.Check.Volumes[0]), nil
				}})
			}
			return cases, nil
		})
	cmd.Flags().StringVar(&keep, "keep", "", "save the result files in `DIR`")
	cmd.Flags().StringVar(&flags, "flags", "", "further `FLAGS` of check")
	return cmd
}

// check starts the cluster of the case, injects its fault and runs storebench.
func (c runningCase) check(ctx context.Context, r *runner, t trial, flags []string) (file results.File, err error) {
	config := netcluster.Config{Dir: t.dir, RouteRTT: c.rtt, Pooled: c.pooled}
	if c.pooled {
		config.VolumeSize = 8 << 30
	}
	flags = append(strings.Fields(c.flags), flags...)
	if c.rtt > 0 {
		flags = append(flags, "--rate", "50", "--streams", "3", "--consumers", "6", "--duration", "10s")
	}
	if _, err := r.storebenchPath(ctx); err != nil { // no build may run beside the cluster
		return file, err
	}
	if c.version == "" {
		config.Program, err = r.natsServerPath(ctx)
	} else {
		install := command(ctx, "go", "install", "github.com/nats-io/nats-server/v2@"+c.version)
		install.Env = append(os.Environ(), "CGO_ENABLED=0", "GOBIN="+t.dir)
		config.Program = filepath.Join(t.dir, "nats-server")
		_, err = output(install)
	}
	if err == nil && c.secure {
		config.Server, err = writeSecrets(ctx, t.dir)
		flags = append(flags, "--creds", filepath.Join(t.dir, "user.creds"), "--tlsca", filepath.Join(t.dir, "cert.pem"))
	}
	if err != nil {
		return file, err
	}
	cluster, err := netcluster.Start(ctx, config)
	if err != nil {
		return file, err
	}
	defer closeInto(&err, cluster)
	if c.inject != nil {
		if err := c.inject(cluster); err != nil {
			return file, err
		}
	}
	return r.measure(ctx, t, nil, slices.Concat([]string{"check", cluster.URL(0)}, flags)...)
}

// observe compares the verdict and its cause with the case.
func (c runningCase) observe(run *results.Run) observation {
	v := evaluate.Run(run)
	text := strings.ToUpper(v.Status.String())
	explained := false
	if problems := v.Problems(); len(problems) > 0 {
		found := cmp.Or(problems[0].Cause, &cause.Cause{Name: cause.Name(problems[0].ID())})
		servers := strings.Join(found.Servers, ", ")
		text += fmt.Sprintf(": %s (%s)", found.Name, servers)
		rightCause := found.Name == c.cause || c.pooled && found.Name == cause.Unknown
		explained = rightCause && servers == c.servers
	}
	acks := run.Rounds.Readings(metrics.PublishAck).Merged()
	text += fmt.Sprintf("; max ack %.2f s, %d failed, %.0f s", acks.WithCensored().Max(), acks.Lost(), run.Ended.Sub(run.Started).Seconds())
	if c.cause == "" {
		return observation{text, gradeStatus(v.Status, pass)}
	}
	return observation{text, correctIf(slices.Contains(warnOrFail, v.Status) && explained)}
}

// writeSecrets writes a certificate for every address that nats-0 may get, and the credentials of a
// user in a JetStream account. It returns the configuration of a server that requires both.
func writeSecrets(ctx context.Context, dir string) (config string, err error) {
	var addresses []string
	for subnet := range 256 {
		addresses = append(addresses, fmt.Sprintf("IP:198.18.%d.10", subnet))
	}
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	_, err = output(command(ctx, "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "1", "-subj", "/CN=nats",
		"-addext", "subjectAltName="+strings.Join(addresses, ","), "-out", cert, "-keyout", key))
	must := func(text string, failure error) string {
		err = errors.Join(err, failure)
		return text
	}
	var keys [4]nkeys.KeyPair
	var ids [4]string
	for i, prefix := range []nkeys.PrefixByte{nkeys.PrefixByteOperator, nkeys.PrefixByteAccount, nkeys.PrefixByteAccount, nkeys.PrefixByteUser} {
		keys[i], _ = nkeys.CreatePair(prefix) // it fails only without a source of randomness
		ids[i] = must(keys[i].PublicKey())
	}
	const operator, system, app, user = 0, 1, 2, 3
	account := jwt.NewAccountClaims(ids[app])
	account.Limits.JetStreamLimits = jwt.JetStreamLimits{MemoryStorage: 64 << 20, DiskStorage: 2 << 30, Streams: 20, Consumer: 100, MaxBytesRequired: true}
	seed, _ := keys[user].Seed() // a new pair has one
	creds, failure := jwt.FormatUserConfig(must(jwt.NewUserClaims(ids[user]).Encode(keys[app])), seed)
	config = fmt.Sprintf("tls { cert_file: %q, key_file: %q }\noperator: %s\nsystem_account: %s\nresolver: MEMORY\nresolver_preload { %[4]s: %s, %s: %s }",
		cert, key, must(jwt.NewOperatorClaims(ids[operator]).Encode(keys[operator])),
		ids[system], must(jwt.NewAccountClaims(ids[system]).Encode(keys[operator])), ids[app], must(account.Encode(keys[operator])))
	return config, errors.Join(err, failure, os.WriteFile(filepath.Join(dir, "user.creds"), creds, 0o600))
}
