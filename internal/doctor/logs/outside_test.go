package logs

import (
	"strings"
	"testing"
	"time"
)

// TestOutside: what a container runtime, Kubernetes or Go's runtime says is the answer where no server ran, with the port,
// image or volume; and the container beside the server's is named.
func TestOutside(t *testing.T) {
	for text, want := range map[string]string{
		"docker: Error response from daemon: Bind for 0.0.0.0:4333 failed: port is already allocated.":                                                  "port 4333 on this machine is taken",
		"Error response from daemon: Ports are not available: exposing port TCP 0.0.0.0:4333 -> 0.0.0.0:0: bind: address already in use":                "port 4333 on this machine is taken",
		`Warning  Failed  9s  kubelet  Failed to pull image "nats:9.99-alpine": rpc error: code = NotFound`:                                             "its image nats:9.99-alpine cannot be pulled",
		`Warning  FailedMount  9s  kubelet  MountVolume.SetUp failed for volume "pvc-7" : rpc error`:                                                    "its volume pvc-7 cannot be mounted",
		`Warning  Failed  9s  kubelet  Error: configmap "shop-nats" not found`:                                                                          "the configmap shop-nats is not there",
		"Warning  FailedScheduling  9s  default-scheduler  0/4 nodes are available: 4 Insufficient memory.":                                             "no node has enough memory",
		"Warning  Unhealthy  9s  kubelet  Startup probe failed: HTTP probe failed with statuscode: 503":                                                 "a Startup probe failed (503)",
		"  Last State:  Terminated\n    Reason:  OOMKilled":                                                                                             "memory ran out",
		`Error response from daemon: Conflict. The container name "/shop-nats" is already in use by container "77".`:                                    `The container name "/shop-nats" is already in use`,
		"fatal error: runtime: out of memory":                                                                                                           "out of memory",
		"panic: open /srv/shop.conf: no such file":                                                                                                      "a Go program crashed, and its line with panic says why",
		"fatal error: concurrent map writes":                                                                                                            "a mistake of its own, which damaged data may set off: fatal error: concurrent map writes",
		"nats-server: variable reference for 'ZONE' on line 7 can not be found\nstream closed EOF for shop/shop-nats-1 (metrics)":                       "the container metrics of shop-nats-1 did not start, and the server beside it may run: nats-server: variable reference for '…' on line 7",
		"--- FAIL: TestOrders (1.00s)\npanic: runtime error: index out of range [7]\ngithub.com/nats-io/nats-server/v2/server.(*raft).run()":            "in it, the server crashed: panic: runtime error: index out of range [7]",
		`[9] 2026/05/02 03:10:00.1 [ERR] Could not find server id: Get "http://localhost:8222//varz": dial tcp [::1]:8222: connect: connection refused`: "the metrics exporter gets no answer from the monitoring port 8222",
		"2026/05/02 03:10:00 Error: open /var/run/nats/nats.pid: no such file or directory":                                                             "the configuration reloader waits for /var/run/nats/nats.pid",
		"lvl=error msg=\"Temporary Client Accept Error (accept tcp 10.0.0.7:4333: accept4: too many open files), sleeping 20ms\" service=shop\nlvl=fatal msg=\"nats: no servers available for connection\" service=shop": "no file descriptors left",
		"shop: write /srv/shop/queue: no space left on device\nshop: nats: no servers available for connection":                                                                                                          "a volume is full",
		"cannot start the shop: nats: no servers available for connection":                                                                                                                                               "a client reaches no NATS server",
	} {
		answer, _ := diagnoseFiles(t, []file{{"n0", text + "\n"}}, time.Time{}).Answer()
		if got := answer[0].Value; !strings.Contains(got, want) {
			t.Errorf("%s\n\t%s\n\twant %s", text, got, want)
		}
	}
}
