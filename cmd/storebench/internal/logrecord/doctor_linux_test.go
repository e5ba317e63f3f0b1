package logrecord

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"storebench/cmd/storebench/internal/oncall/checkup"
	"storebench/internal/monitor"
	"storebench/internal/natscluster"
	"storebench/internal/natscluster/natstest"
	"storebench/internal/natsfs"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
	"storebench/results"
)

// doctorRounds is the variable that asks for the experiment below, with its number of rounds.
const doctorRounds = "STOREBENCH_DOCTOR"

// scripts/doctor.sh sets these.
var (
	program = flag.String("doctor-program", "", "the storebench that is asked")
	keepIn  = flag.String("doctor-record", "", "the directory that gets a bundle for each case")
	table   = flag.String("doctor-table", "", "the file that gets a line for each answer; rows that have enough of them are left out")
	chosen  = flag.String("doctor-rows", "", "a regular expression for the rows to run")
)

// sick is something wrong with a cluster, and the cause that the doctor has to name first.
type sick struct {
	name  string
	what  string     // is wrong, for the table
	in    *recording // rows with the same one share a cluster
	cause string     // empty for a healthy one
	where string     // the servers, where it is not all of them; anywhere where it may be any
	fall  func(*recorder)
}

const anywhere = "*"

// ward is the cluster that most rows are made in, one after the other. Each puts right what
// it made in its Cleanup.
var ward = &recording{volumes: all, network: true, leader: -1, workload: workload{streams: 12, consumers: 1, churners: 2, rate: 500, maxBytes: 4 << 20}}

// sicknesses are the rows of the table of truth.
var sicknesses = []sick{
	{"healthy", "nothing", ward, "", "", func(r *recorder) { r.pass(healthyFor) }},
	{"slow-one", "writes take 50 ms and flushes 300 ms longer, on one volume", ward, "device", "0", func(r *recorder) { r.ail(0, "flush 300ms", "write 50ms") }},
	{"hung-one", "one volume gives no answer", ward, "device", "0", func(r *recorder) { r.ail(0, "hang after 0s for 60s") }},
	{"slow-all", "writes take 50 ms and flushes 300 ms longer, on all volumes", ward, "device", "", func(r *recorder) {
		r.Cleanup(func() { r.faults() })
		r.faults("flush 300ms", "write 50ms")
		r.pass(healthyFor)
	}},
	{"throttle", "a cgroup allows one server 5 writes a second", ward, "throttle", "0", func(r *recorder) {
		group, err := slowvolume.NewCgroup(r.volumes[0].Device(), slowvolume.Throttle{WriteIOPS: 5, ReadIOPS: 5})
		slowtest.Need(r, "cgroup", err)
		r.Cleanup(func() {
			if err := group.Close(); err != nil {
				r.Error(err)
			}
		})
		if err := group.Add(r.Node(0).PID()); err != nil {
			r.Fatal(err)
		}
		r.pass(healthyFor)
	}},
	{"route", "two servers hear nothing of each other", ward, "network", "0 1", func(r *recorder) {
		r.Cleanup(func() { r.network.setCut() })
		r.network.setCut([2]int{0, 1})
		r.pass(healthyFor)
	}},
	{"stream", "a stream is sent more than it can store", ward, "stream-load", anywhere, (*recorder).flood},
	{"cpu", "the servers have 0.15 processors together", &recording{volumes: all, leader: -1, workload: busy}, "cpu", anywhere, func(r *recorder) {
		r.pass(healthyFor)
		r.Cleanup(r.throttle(0.15))
		r.pass(healthyFor)
	}},
	{"slots", "6 I/O slots (older versions: their own 4), 500 groups, a server that was killed starts again", &recording{volumes: []int{0}, leader: -1, slots: 6, workload: workload{streams: 125, consumers: 3, rate: 100, maxBytes: 1 << 20}}, "slots", anywhere, func(r *recorder) {
		r.kill(0)
		r.faults("flush 20ms")
		r.again(0)
		r.pass(2 * time.Second)
	}},
	{"full", "one volume is full", &recording{volumes: []int{0}, size: 64 << 20, leader: -1, workload: workload{streams: 4, consumers: 1, rate: 8000}}, "out-of-space", "0", func(r *recorder) {
		r.pass(4 * healthyFor)
	}},
}

// ail gives one server's volume these faults under load.
func (r *recorder) ail(node int, faults ...string) {
	r.Cleanup(func() { r.faults() })
	if err := r.volumes[node].SetFaults(slowtest.Faults(r, faults...)...); err != nil {
		r.Fatal(err)
	}
	r.pass(healthyFor)
}

// flood sends a stream more than it can store: nobody waits until a message is stored.
func (r *recorder) flood() {
	ctx, stop := context.WithCancel(context.Background())
	r.Cleanup(stop)
	for node := range r.Nodes() {
		nc, err := r.Connect(node, false)
		if err != nil {
			r.Fatal(err)
		}
		go func() {
			defer nc.Close()
			for message := make([]byte, 64); ctx.Err() == nil; {
				_ = nc.Publish(streamName(0), message)
			}
		}()
	}
	r.pass(healthyFor)
}

// TestDoctor holds the diagnosis of storebench doctor against clusters of which is known
// what is wrong: it is a table for docs/accuracy.md, and fails only where there is no answer.
func TestDoctor(t *testing.T) {
	rounds, err := strconv.Atoi(os.Getenv(doctorRounds))
	if err != nil || os.Getenv(slowtest.RequireEnv) == "" || *program == "" {
		t.Skip("it takes minutes: scripts/doctor.sh runs it")
	}
	wanted := regexp.MustCompile("^(" + cmp.Or(*chosen, ".*") + ")$")
	server, version := *server, strings.TrimPrefix(*suffix, "-")
	if server == "" {
		server = natstest.Program(t)
	}
	if version == "" {
		if version, err = natscluster.ProgramVersion(t.Context(), server); err != nil {
			t.Fatal(err)
		}
	}
	own, _, err := natsfs.SlotsOf(version, runtime.NumCPU())
	if err == nil && own != natsfs.DefaultSlots { // such a version refuses the setting
		for _, c := range sicknesses {
			c.in.slots = 0
		}
	}
	for range rounds {
		var clusters []*recording
		todo := map[*recording][]sick{}
		for _, c := range sicknesses {
			if wanted.MatchString(c.name) && answers(t, c.name, version) < rounds {
				if todo[c.in] == nil {
					clusters = append(clusters, c.in)
				}
				todo[c.in] = append(todo[c.in], c)
			}
		}
		for _, in := range clusters {
			t.Run("cluster", func(t *testing.T) { makeAll(t, server, version, todo[in]) })
		}
	}
}

// makeAll makes each of the rows in one cluster, or in a new one where that did not recover.
func makeAll(t *testing.T, server, version string, rows []sick) {
	var r *recorder
	for _, c := range rows {
		if r == nil {
			r = start(t, *c.in, server)
			r.begin()
		}
		if c.in == ward && !r.settle() {
			t.Fatalf("before %s the replicas did not become current", c.name)
		}
		t.Run(c.name, func(t *testing.T) {
			defer func(of *testing.T) { r.T = of }(r.T)
			r.T = t
			c.fall(r)
			r.judge(c, version, r.askDoctor(c.name))
		})
		if c.in != ward || !r.settle() {
			r.close()
			r = nil
		}
	}
	if r != nil {
		r.close()
	}
}

// settle waits until all replicas are current, as their leaders say.
func (r *recorder) settle() bool {
	late := time.Now().Add(time.Minute)
	for time.Now().Before(late) {
		led, behind := 0, false
		for _, n := range r.Nodes() {
			at, err := monitor.At(n.MonitorURL())
			if err != nil {
				r.Fatal(err)
			}
			ctx, stop := context.WithTimeout(r.Context(), time.Second)
			j, err := at.Jsz(ctx)
			stop()
			if err != nil {
				behind = true
				continue
			}
			for _, a := range j.Accounts {
				for _, s := range a.Streams {
					if s.Cluster != nil && s.Cluster.Leader == n.Name {
						led++
						behind = behind || slices.ContainsFunc(s.Cluster.Replicas, func(p monitor.Replica) bool { return p.Offline || p.Lag > 50 || p.Active > 2*time.Second })
					}
				}
			}
		}
		if led == r.what.streams && !behind {
			return true
		}
		r.pass(250 * time.Millisecond)
	}
	return false
}

// askDoctor asks the program, as an engineer does.
func (r *recorder) askDoctor(name string) *checkup.Checkup {
	bundle := filepath.Join(r.TempDir(), "bundle.tar")
	args := []string{"doctor", "--interval", "3s", "-o", "json", "--out", bundle}
	for _, n := range r.Nodes() {
		args = append(args, "--monitor", n.MonitorURL())
	}
	out, err := exec.Command(*program, args...).Output()
	answer := &checkup.Checkup{}
	if bad := json.Unmarshal(out, answer); bad != nil {
		var exit *exec.ExitError
		errors.As(err, &exit)
		r.Fatalf("%v: %v, %+v", args, bad, exit)
	}
	if *keepIn != "" {
		r.keepBundle(filepath.Join(*keepIn, name+*suffix+".tar.zst"), answer)
	}
	return answer
}

// answer is a line of the table's file.
type answer struct {
	Row     string  `json:"row"`
	What    string  `json:"what"`
	Cause   string  `json:"cause"` // that was made
	Version string  `json:"version"`
	Verdict string  `json:"verdict"` // right, wrong, or undecided: a cause that names nothing
	Found   string  `json:"found"`
	Where   string  `json:"where,omitempty"`
	CPULost float64 `json:"cpu_lost"` // of the processors, by others' work: then a healthy cluster is not healthy
}

// answers counts those that a row has.
func answers(t *testing.T, row, version string) (n int) {
	if *table == "" {
		return 0
	}
	lines, err := os.ReadFile(*table)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	for line := range bytes.Lines(lines) {
		var a answer
		if err := json.Unmarshal(line, &a); err != nil {
			t.Fatalf("%s: %v", *table, err)
		}
		if a.Row == row && a.Version == version {
			n++
		}
	}
	return n
}

// judge notes what was found first, and where.
func (r *recorder) judge(c sick, version string, said *checkup.Checkup) {
	a := answer{Row: c.name, What: c.what, Cause: cmp.Or(c.cause, "healthy"), Version: version, Verdict: "wrong", Found: "healthy"}
	if len(said.Findings) > 0 {
		f := said.Findings[0]
		a.Found = f.Name
		for i, n := range r.Nodes() {
			if len(f.Nodes) < len(r.Nodes()) && (slices.Contains(f.Nodes, n.Name) || slices.Contains(f.Nodes, n.MonitorURL())) {
				a.Where = strings.TrimSpace(fmt.Sprintf("%s %d", a.Where, i))
			}
		}
	}
	switch {
	case a.Found == a.Cause && (a.Where == c.where || c.where == anywhere):
		a.Verdict = "right"
	case a.Found == "unknown", a.Found == "behind":
		a.Verdict = "undecided"
	}
	if s := said.Seen.Servers; len(s) > 0 && s[0].Around != nil {
		a.CPULost = math.Round(100*s[0].Around.CPULost()) / 100
	}
	line, err := json.Marshal(a)
	if err != nil {
		r.Fatal(err)
	}
	r.Logf("%s", line)
	for _, f := range said.Findings {
		r.Logf("%s on %v: %q, against %q", f.Name, f.Nodes, f.For, f.Against)
	}
	if *table == "" {
		return
	}
	f, err := os.OpenFile(*table, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err == nil {
		_, err = f.Write(append(line, '\n'))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		r.Error(err)
	}
}

// keepBundle keeps what was seen, with names and directories that tell nothing of the
// machine.
func (r *recorder) keepBundle(path string, answer *checkup.Checkup) {
	data, err := json.Marshal(answer.Seen)
	seen := &checkup.Seen{}
	if err == nil {
		var pairs []string
		for i, n := range r.Nodes() {
			pairs = append(pairs, n.Name, fmt.Sprintf("nats-%d", i), strings.TrimPrefix(n.MonitorURL(), "http://"), fmt.Sprintf("nats-%d:8222", i), r.stores[i], storeDir, filepath.Dir(r.stores[i]), storeDir)
		}
		pairs = append(pairs, strings.TrimSuffix(r.Node(0).Name, "-0"), "nats")
		err = json.Unmarshal([]byte(strings.NewReplacer(pairs...).Replace(string(data))), seen)
	}
	var bundle bytes.Buffer
	if err == nil {
		err = checkup.WriteBundle(&bundle, checkup.Check(seen), false)
	}
	var packed []byte
	if err == nil {
		packed, err = results.Compress(path, bundle.Bytes())
	}
	if err == nil {
		err = os.WriteFile(path, packed, 0o644)
	}
	if err != nil {
		r.Fatal(err)
	}
}
