package servers

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"storebench/internal/doctor/finding"
	"storebench/internal/page"
	"storebench/internal/sys/host"
	"storebench/results/measure"
)

// Advice that depends on the server that it is about.

// pod is the one that a server runs in: by what its process shows, or by the address that
// Kubernetes gives to a pod of a StatefulSet (POD.SERVICE.NAMESPACE.svc). Nil for any other.
func (s *server) pod() *host.Pod {
	if s.Process != nil && s.Process.Pod != nil {
		return &host.Pod{Name: finding.Argument(s.Process.Pod.Name), Namespace: finding.Argument(s.Process.Pod.Namespace)}
	}
	at, err := url.Parse(s.After.Server)
	if err != nil {
		return nil
	}
	if parts := strings.Split(at.Hostname(), "."); len(parts) > 3 && parts[3] == "svc" {
		return &host.Pod{Name: parts[0], Namespace: parts[2]}
	}
	return nil
}

// exact puts the directory of the server's store into a command, where that is known.
func exact(text string, nodes []string, servers []*server) string {
	for _, s := range servers {
		if len(nodes) != 1 || nodes[0] != s.name {
			continue
		}
		dir := ""
		if s.Process != nil {
			dir = s.Process.StoreDir
		}
		if v := s.After.Varz; v != nil && v.JetStream.Config != nil {
			dir = strings.TrimSuffix(v.JetStream.Config.StoreDir, "/jetstream")
		}
		return strings.ReplaceAll(text, "STORE_DIR", finding.Argument(cmp.Or(dir, "STORE_DIR")))
	}
	return text
}

// ofPods are commands of kubectl for the first of these servers that is a pod; for the others
// they are the same.
func ofPods(texts, nodes []string, servers []*server) (steps []string) {
	for _, s := range servers {
		pod := s.pod()
		if pod == nil || !slices.Contains(nodes, s.name) {
			continue
		}
		in := strings.NewReplacer("%s", s.name, "%p", fmt.Sprintf("-n %s %s", pod.Namespace, pod.Name), "%n", "-n "+pod.Namespace)
		for _, text := range texts {
			steps = append(steps, in.Replace(text))
		}
		break
	}
	return steps
}

// AddStops says to findings how a server is stopped, and what that does to the Raft groups.
func AddStops(found []*finding.Finding, clusters []*Cluster) {
	for _, f := range found {
		about, versions, alone, off := finding.Known(f.Name), map[string]string{}, map[string]bool{}, 0
		for _, name := range f.Nodes {
			for _, s := range clusterWith(name, f, clusters) {
				if s.name == name && s.After.Varz != nil {
					versions[name], alone[name] = s.After.Varz.Version, s.inNone() && s.After.Jsz != nil && s.After.Jsz.Meta == nil
				}
				if s.name == name && s.disabled() {
					off++
				}
			}
		}
		f.Runs(versions, alone)
		relieve := about.Restart == finding.Relieve
		nodes := f.Nodes
		if len(nodes) == 0 { // it is about this machine
			nodes = here(clusters)
		}
		if !about.Stops && about.Restart == "" || relieve && len(nodes) > 1 { // then there are no others
			continue
		}
		f.Now = slices.DeleteFunc(slices.Clone(f.Now), func(text string) bool { return text == about.Restart }) // as logs have it
		if len(nodes) > 1 && off == len(nodes) {                                                                // they serve no group, and none may become current before most are back
			f.Now = append(f.Now, cmp.Or(about.Restart, "restart it")+". JetStream is off on "+page.Names(nodes)+": take one after the other, and do not wait for current replicas: "+stopCommand(nodes[0], clusterWith(nodes[0], f, clusters)))
			continue
		}
		if len(nodes) > 1 {
			f.Now = append(f.Now, "stop one server at a time, the next one when all replicas are current again (`nats stream report`)")
		}
		for _, name := range nodes {
			servers := clusterWith(name, f, clusters)
			groups := groupsOf(servers)
			if relieve {
				if len(servers) == 1 && servers[0].inNone() {
					continue
				}
				f.Now = slices.DeleteFunc(f.Now, func(text string) bool { return text == finding.MoveLeaders(name) }) // a log does not know which
				if text := moveLeaders(name, groups); text != "" {
					f.Now = append(f.Now, text)
				}
			}
			may, text := stopping(name, groups)
			if may && about.Restart != "" {
				text = fmt.Sprintf("%s; %s. %s: %s", about.Restart, finding.EndsServer, text, stopCommand(name, servers))
			}
			if relieve { // first what stops nothing
				f.After = append(slices.Clone(f.After), text)
			} else {
				f.Now = append(f.Now, text)
			}
		}
	}
}

// moveLeaders has other servers take over what one leads; empty where that is nothing that they have.
func moveLeaders(name string, groups []group) string {
	if len(groups) == 0 {
		return finding.MoveLeaders(name)
	}
	var commands []string
	for _, kind := range groupKinds {
		led := slices.DeleteFunc(slices.Clone(groups), func(g group) bool { return g.kind != kind || g.leader != name || g.replicas == 1 })
		if len(led) == 0 {
			continue
		}
		command, account := led[0].stepDown()
		if more := len(led) - 1; more > 0 {
			account += ", and " + measure.Plural(more, "more "+kind)
		}
		commands = append(commands, "`"+command+" # "+account+"`")
	}
	if commands == nil {
		return ""
	}
	return finding.MoveLeaders(name, commands...)
}

// stepDown is the command of the nats CLI that has another server lead the group, and the account that it
// takes.
func (g group) stepDown() (command, account string) {
	if g.kind == metaGroup {
		return "nats server cluster step-down", "system account"
	}
	path := strings.Split(g.name, " > ")
	command = "nats " + g.kind + " cluster step-down"
	for _, part := range path[1:] {
		command += " " + finding.Argument(part)
	}
	return command, "account " + path[0]
}

// here are the servers on this machine.
func here(clusters []*Cluster) (names []string) {
	for _, of := range clusters {
		for _, s := range of.servers {
			if s.Process != nil {
				names = append(names, s.name)
			}
		}
	}
	return names
}

// stopCommand has a server hand over its leaders and end.
func stopCommand(name string, servers []*server) string {
	i := slices.IndexFunc(servers, func(s *server) bool { return s.name == name })
	if i >= 0 {
		if pod := servers[i].pod(); pod != nil {
			return fmt.Sprintf("`kubectl delete pod -n %s %s`", pod.Namespace, pod.Name)
		}
		if p := servers[i].Process; p != nil {
			return fmt.Sprintf("`nats-server --signal ldm=%d`", p.PID)
		}
	}
	return "`nats-server --signal ldm=PID # on " + name + "`"
}
