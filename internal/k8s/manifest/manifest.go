// Package manifest writes what Kubernetes needs to check storage classes: for
// each class, and each node or zone where the user names some, a job whose pod has
// a claim of its own and runs the check on it. Whoever removes the job removes both.
package manifest

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"time"
)

// Options say what is to be checked, and with what.
type Options struct {
	Classes     []string // names of storage classes
	Nodes       []string // one job for each, by the label kubernetes.io/hostname
	Zones       []string // one job for each, by the label topology.kubernetes.io/zone
	Image       string   // that has storebench as its entry point
	Size        string   // of the claim, a quantity of Kubernetes such as 20Gi
	CPU, Memory string   // of the pod, quantities
	PeerMemory  string   // of Memory, for Raft peers that are not on the volume
	Namespace   string   // empty: that of kubectl's context
	Profile     string
	Run         string        // whose jobs they are, for a label and in their names; empty: nobody's
	Args        []string      // further ones for storebench check
	Keep        time.Duration // how long a finished job stays
	Deadline    time.Duration // after which a job that still runs, or waits, has failed
	// Start, where it is set, is when the first volume is checked alone. The others follow, each
	// a Turn later, and after the last one all are checked at the same time.
	Start time.Time
	Turn  time.Duration
}

//go:embed check.yaml.tmpl
var checkText string

var check = template.Must(template.New("check").Funcs(template.FuncMap{"quote": quote}).Parse(checkText))

// login is a URL with a user, a password or a token.
var login = regexp.MustCompile(`://[^/\s]*@`)

// quote writes a string so that YAML reads it back, whatever is in it.
func quote(s string) (string, error) {
	text, err := json.Marshal(s)
	return string(text), err
}

// Each are the options of each job alone.
func (o Options) Each() (all []Options) {
	classes, nodes, zones := o.Classes, o.Nodes, o.Zones
	for _, class := range classes {
		o.Classes = []string{class}
		for _, node := range nodes {
			o.Nodes, o.Zones = []string{node}, nil
			all = append(all, o)
		}
		for _, zone := range zones {
			o.Nodes, o.Zones = nil, []string{zone}
			all = append(all, o)
		}
		if len(nodes)+len(zones) == 0 {
			all = append(all, o)
		}
	}
	return all
}

// Volume is how the volume of a single job is called: its class, and where it is.
func (o Options) Volume() string {
	return strings.Join(slices.Concat(o.Classes, o.Nodes, o.Zones), " ")
}

// JobName is that of a single job.
func (o Options) JobName() string { return o.job().Name }

// Write writes the manifests as a stream of YAML documents. Its errors are the
// user's to mend.
func Write(w io.Writer, o Options) error {
	if err := o.check(); err != nil {
		return err
	}
	var jobs []job
	taken := map[string]string{}
	for _, one := range o.Each() {
		j := one.job()
		if other, twice := taken[j.Name]; twice {
			return fmt.Errorf("%s and %s would both be named %s: name each class, node and zone once", other, j.title(), j.Name)
		}
		taken[j.Name] = j.title()
		jobs = append(jobs, j)
	}
	if !o.Start.IsZero() {
		if len(jobs) < 2 {
			return errors.New("one volume has none to slow it down: name at least two nodes, zones or storage classes")
		}
		o.takeTurns(jobs)
	}
	for i, j := range jobs {
		if i > 0 {
			if _, err := io.WriteString(w, "---\n"); err != nil {
				return err
			}
		}
		if err := check.Execute(w, j); err != nil {
			return fmt.Errorf("write the manifests of %s: %w", j.Class, err)
		}
	}
	return nil
}

// RunLabel says whose the objects are, where somebody waits for them.
const RunLabel = "storebench/run"

// pair is a label with its value.
type pair struct{ Name, Value string }

// location is where the pod of a job must run; the zero value is anywhere.
type location struct{ kind, label, name string }

// location is that of a single job.
func (o Options) location() location {
	switch {
	case len(o.Nodes) > 0:
		return location{"node", "kubernetes.io/hostname", o.Nodes[0]}
	case len(o.Zones) > 0:
		return location{"zone", "topology.kubernetes.io/zone", o.Zones[0]}
	}
	return location{}
}

// job is what the template shows of one claim and job.
type job struct {
	Options
	Name, Class, Location        string
	Labels                       []pair
	Selector                     *pair
	When                         string     // it checks, where volumes take turns
	Alone                        *container // runs before Check there
	Check                        container
	KeepSeconds, DeadlineSeconds int64
}

// container is one that runs storebench check.
type container struct {
	Options
	Name string
	Args []string
}

// job is that of the options of a single job.
func (o Options) job() job {
	class, at := o.Classes[0], o.location()
	kind, prefix := "check", "storebench"
	if !o.Start.IsZero() {
		kind, prefix = "together", "storebench-together"
	}
	j := job{
		Options: o, Class: class, Name: objectName(prefix, o.Run, class, at.name),
		KeepSeconds: int64(o.Keep / time.Second), DeadlineSeconds: int64(o.Deadline / time.Second),
	}
	j.Labels = []pair{
		{"app.kubernetes.io/name", "storebench"},
		{"app.kubernetes.io/component", kind},
		{"app.kubernetes.io/instance", j.Name},
	}
	if o.Run != "" {
		j.Labels = append(j.Labels, pair{RunLabel, o.Run})
	}
	// The report and the run go to the log, the verdict to the termination message.
	args := []string{"--profile", o.Profile, "-o", "log", "-o", "brief=/dev/termination-log", "--label", "storage-class=" + class}
	if at.name != "" {
		j.Location = at.kind + " " + at.name
		j.Selector = &pair{at.label, at.name}
		args = append(args, "--label", at.kind+"="+at.name)
	}
	j.Check = container{o, "storebench", append(args, o.Args...)}
	return j
}

func (j job) title() string {
	return strings.TrimSuffix("class "+j.Class+", "+j.Location, ", ")
}

// maxName is the longest name of a job: it becomes a label of its pod.
const maxName = 63

// objectName makes one name of some that Kubernetes takes elsewhere. Where it
// had to be changed or cut, a hash tells it from its likes.
func objectName(parts ...string) string {
	full := strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "-")
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-' {
			return r
		}
		return '-'
	}, strings.ToLower(full))
	if name == full && len(name) <= maxName {
		return name
	}
	h := fnv.New32a()
	_, _ = h.Write([]byte(full)) // cannot fail
	hash := fmt.Sprintf("-%08x", h.Sum32())
	return strings.TrimRight(name[:min(len(name), maxName-len(hash))], "-") + hash
}

var (
	subdomain  = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$`)
	labelValue = regexp.MustCompile(`^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$`)
	quantity   = regexp.MustCompile(`^[0-9]+(\.[0-9]+)?(m|k|M|G|T|P|Ki|Mi|Gi|Ti|Pi)?$`)
	imageName  = regexp.MustCompile(`^[A-Za-z0-9][-A-Za-z0-9._/:@]*$`)
)

// check finds what Kubernetes would refuse.
func (o Options) check() error {
	if len(o.Classes) == 0 {
		return fmt.Errorf("name at least one storage class, such as --storage-class gp3; kubectl get storageclass lists them")
	}
	if o.Keep < 0 || o.Deadline < time.Second {
		return fmt.Errorf("a job is kept for %v and ended after %v: these must be at least 0s and 1s", o.Keep, o.Deadline)
	}
	if slices.ContainsFunc(o.Args, login.MatchString) {
		return errors.New("a flag after the two dashes has a password or token, which everybody would see who may read the job: give the workload with --rate, --size and --streams")
	}
	return checkNames([]given{
		{"storage class", o.Classes, subdomain, "gp3"},
		{"node", o.Nodes, labelValue, "worker-1"},
		{"zone", o.Zones, labelValue, "eu-central-1a"},
		{"namespace", []string{cmp.Or(o.Namespace, "default")}, subdomain, "storage-checks"},
		{"image", []string{o.Image}, imageName, "storebench:1.0"},
		{"size", []string{o.Size}, quantity, "20Gi"},
		{"CPU", []string{o.CPU}, quantity, "2"},
		{"memory", []string{o.Memory}, quantity, "4Gi"},
		{"peer memory", []string{o.PeerMemory}, quantity, "1Gi"},
	})
}

// given are values of one kind that Kubernetes must take.
type given struct {
	what   string
	values []string
	valid  *regexp.Regexp
	like   string
}

func checkNames(groups []given) error {
	for _, group := range groups {
		for _, value := range group.values {
			if !group.valid.MatchString(value) {
				return fmt.Errorf("%s %q: Kubernetes would not take it; it looks like %s", group.what, value, group.like)
			}
		}
	}
	return nil
}
