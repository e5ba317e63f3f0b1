// Package kubectl drives the user's own kubectl: it starts jobs, says what they wait for, fetches
// what they logged, and removes them. It touches only objects with the label of its run.
package kubectl

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/page/html"
)

// Kubectl is the program of that name on the PATH, with the flags that say which cluster and
// namespace are meant.
type Kubectl struct{ Flags []string }

const (
	// requestWait is how long the API server may take for one answer.
	requestWait = "--request-timeout=30s"
	// loginWait is after how long the user sees what kubectl says: it may ask for a login.
	loginWait = 3 * time.Second
	// endWait is how long kubectl may take to end once it is interrupted.
	endWait = 2 * time.Second
)

// Command is what the user types to have kubectl do something in the same cluster and namespace.
func (k Kubectl) Command(args ...string) string {
	return html.Command(slices.Concat([]string{"kubectl"}, k.Flags, args)...)
}

// ErrNoKubectl is that there is none.
var ErrNoKubectl = errors.New("there is no kubectl on the PATH: install it (https://kubernetes.io/docs/tasks/tools), or apply what storebench k8s manifests writes where there is one")

// refused is what kubectl said when it failed.
type refused struct{ said string }

func (r refused) Error() string { return r.said }

// forbidden says whether the user may not do what was asked.
func forbidden(err error) bool {
	var r refused
	return errors.As(err, &r) && strings.Contains(r.said, "(Forbidden)")
}

// run returns what kubectl writes to stdout.
func (k Kubectl) run(ctx context.Context, stdin []byte, args ...string) ([]byte, error) {
	path, err := exec.LookPath("kubectl")
	if err != nil {
		return nil, ErrNoKubectl
	}
	var out bytes.Buffer
	var said speech
	defer time.AfterFunc(loginWait, said.pass).Stop()
	cmd := exec.CommandContext(ctx, path, slices.Concat(k.Flags, args)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(stdin), &out, &said
	cmd.WaitDelay = endWait
	if runtime.GOOS != "windows" { // where a process can only be killed
		cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	}
	err = cmd.Run()
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil:
		return nil, refused{cmp.Or(plain(said.text.String()), err.Error())}
	}
	return out.Bytes(), nil
}

// speech is what kubectl writes to stderr.
type speech struct {
	sync.Mutex
	text   strings.Builder
	passed bool // to the user, from now on
}

func (s *speech) Write(p []byte) (int, error) {
	s.Lock()
	defer s.Unlock()
	if s.passed {
		_, _ = os.Stderr.Write(p)
	}
	return s.text.Write(p)
}

func (s *speech) pass() {
	s.Lock()
	defer s.Unlock()
	s.passed = true
	fmt.Fprint(os.Stderr, s.text.String())
}

// logged begins the lines that kubectl logs about its own tries, and those that are beside the point.
var logged = regexp.MustCompile(`^([EWI]\d{4}|Warning:) `)

// plain is what kubectl says of an error, in one line.
func plain(said string) string {
	var lines []string
	for line := range strings.SplitSeq(said, "\n") {
		if line = strings.TrimSpace(line); line != "" && !logged.MatchString(line) && !slices.Contains(lines, line) {
			lines = append(lines, strings.TrimPrefix(line, "error: "))
		}
	}
	return strings.Join(lines, "; ")
}

// get reads objects into list.
func (k Kubectl) get(ctx context.Context, list any, args ...string) error {
	data, err := k.run(ctx, nil, append([]string{"get", "-o", "json", requestWait}, args...)...)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, list); err != nil {
		return fmt.Errorf("read what kubectl get %s wrote: %w", args[0], err)
	}
	return nil
}

// Class is a storage class.
type Class struct {
	Metadata          Metadata `json:"metadata"`
	Provisioner       string   `json:"provisioner"`
	ReclaimPolicy     string   `json:"reclaimPolicy"`
	VolumeBindingMode string   `json:"volumeBindingMode"`
}

// Metadata is what every object has.
type Metadata struct {
	Name        string            `json:"name"`
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
}

// Default says whether claims that name no class get this one.
func (c Class) Default() bool {
	return c.Metadata.Annotations["storageclass.kubernetes.io/is-default-class"] == "true"
}

// Manual says whether somebody must make the volumes of the class by hand.
func (c Class) Manual() bool { return c.Provisioner == "kubernetes.io/no-provisioner" }

// Retains says whether volumes stay when their claims are gone.
func (c Class) Retains() bool { return c.ReclaimPolicy == "Retain" }

// ErrForbidden is in the error of what the user may not do.
var ErrForbidden = errors.New("not allowed")

// Classes are the storage classes of the cluster. It is the first question to it.
func (k Kubectl) Classes(ctx context.Context) ([]Class, error) {
	var list struct{ Items []Class }
	err := k.get(ctx, &list, "storageclasses")
	switch {
	case err == nil, errors.Is(err, ErrNoKubectl), ctx.Err() != nil:
		return list.Items, err
	case forbidden(err):
		return nil, fmt.Errorf("%w: %w", ErrForbidden, err)
	}
	return nil, fmt.Errorf("kubectl gets no answer from a cluster: %w; kubectl config get-contexts lists those that it knows, and --context names one", err)
}

// rights are what a check needs, as kubectl auth can-i takes them.
var rights = [][]string{
	{"create", "jobs.batch"}, {"list", "jobs.batch"}, {"delete", "jobs.batch"},
	{"list", "pods"}, {"get", "pods", "--subresource=log"}, {"list", "persistentvolumeclaims"},
}

// Allowed is an error that names the rights which the user lacks. A cluster that does not say is asked
// no further: what it refuses later has an error of its own.
func (k Kubectl) Allowed(ctx context.Context) error {
	missing := make([]string, len(rights))
	var asked errgroup.Group
	for i, right := range rights {
		asked.Go(func() error {
			// It says no on stdout, and what is no answer on stderr.
			_, err := k.run(ctx, nil, append([]string{"auth", "can-i", requestWait}, right...)...)
			if err == (refused{"exit status 1"}) {
				missing[i] = strings.Replace(strings.Join(right, " "), " --subresource=", "/", 1)
			}
			return nil
		})
	}
	_ = asked.Wait() // none fails
	missing = slices.DeleteFunc(missing, func(right string) bool { return right == "" })
	if len(missing) > 0 {
		return fmt.Errorf("%w to %s in this namespace: ask for the role edit in one (kubectl create rolebinding … --clusterrole=edit), and name it with --namespace", ErrForbidden, strings.Join(missing, ", "))
	}
	return nil
}
