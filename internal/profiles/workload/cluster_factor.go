package workload

// ClusterFactors says how many times the I/O of one server all servers of its cluster have together.
type ClusterFactors struct{ IOPS, Throughput float64 }

// ServerCount returns the ClusterSize of w, or the highest replica count if that is more.
func (w Workload) ServerCount() int {
	servers := max(1, w.ClusterSize())
	for _, g := range w.Whole().Streams {
		servers = max(servers, g.Replicas)
	}
	return servers
}

// ClusterFactors returns the factors of the server that has the workload w. If only the streams of that server are known,
// each of the others may have as many.
func (w Workload) ClusterFactors() ClusterFactors {
	servers := float64(w.ServerCount())
	cluster := w.Whole()
	if cluster.Partial {
		return ClusterFactors{IOPS: servers, Throughput: servers}
	}
	cluster.Server = w.Server
	cluster.Servers = w.ServerCount()
	factor := func(total, own float64) float64 {
		if total <= own { // also without any I/O
			return 1
		}
		return min(total/own, servers)
	}
	all := cluster.allServers().Demand()
	own := w.Demand()
	return ClusterFactors{
		IOPS:       factor(all.IOPS(), own.IOPS()),
		Throughput: factor(all.Throughput(), own.Throughput()),
	}
}
