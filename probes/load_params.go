package probes

import (
	"fmt"
	"strings"

	"storebench/results/measure"
)

// askedWords are the parameters that say what a figure was found at, in the
// order in which a person reads them, the words for one and for more, and the
// value that goes without saying.
var askedWords = []struct{ parameter, one, more, unsaid string }{
	{"groups", "1 Raft group", "%s Raft groups", ""},
	{"role", "", "each a %s", ""},
	{"rate", "1 message/s", "%s messages/s", ""},
	{"burst", "", "%s times as many for one second in ten", "1"},
	{"size", "", "writes of %s", ""},
	{"message-size", "", "messages of %s", ""},
	{"streams", "1 stream", "%s streams", ""},
	{"replicas", "1 replica", "%s replicas", "3"},
	{"flushes", "", "%s flushes", "own"},
	{"work-queue", "work queues of 1 message", "work queues of %s messages", "0"},
	{"keys", "KV buckets of 1 key", "KV buckets of %s keys", "0"},
	{"history", "", "%s values of each", "1"},
	{"ttl", "", "a TTL of %s", "0s"},
	{"purge-every", "all of them purges", "a purge every %s messages", "0"},
	{"blocks", "1 block each", "%s blocks each", ""},
	{"block-size", "", "blocks of %s", ""},
	{"subjects", "1 subject each", "%s subjects each", ""},
	{"deletes", "1 interior delete each", "%s interior deletes each", "0"},
	{"stored", "", "%s each", ""},
	{"stream-size", "", "a stream of %s", ""},
	{"consumers", "1 consumer", "%s consumers", "0"},
	{"busy", "at most 1 of them busy", "at most %s of them busy", "0"},
	{"pending", "1 message pending each", "%s messages pending each", "100"},
	{"delivery", "", "%s consumers", "pull"},
	{"pull-batch", "", "%s messages a pull", "100"},
	{"ack-policy", "", "acknowledgements %s", "explicit"},
	{"updates-per-second", "1 state/s each", "%s states/s each", ""},
	{"state", "", "state %s", ""},
	{"cache", "", "page cache %s", ""},
	{"concurrency", "1 writer", "%s writers", ""},
	{"writes-per-second", "1 write/s", "%s writes/s", "0"},
	{"sync", "", "sync %s", "default"},
	{"cipher", "", "cipher %s", "none"},
	{"compression", "", "compression %s", "none"},
	{"io-semaphore", "", "%s I/O slots", "4096"},
	{"route-bandwidth", "", "routes of %s a second", off},
	{"route-delay", "", "routes with a delay of %s", "0s"},
}

// DescribeLoad says in words what a probe asks of the volume with the parameters it holds.
func DescribeLoad(p Probe) string {
	parameters := map[string]string{}
	for _, parameter := range Parameters(p) {
		parameters[parameter.Name] = parameter.Value
	}
	return askedOf(parameters)
}

// LoopOf says how the operations of a probe follow each other, with its current parameters:
// without a pause (measure.ClosedLoop), all of them once in each round (measure.Once), or at a
// rate or all at the same time (empty).
func LoopOf(p Probe) measure.Loop {
	value := func(name string) (string, bool) { return Value(p, name) }
	_, writers := value("concurrency")
	closed := measure.Once
	if writers {
		closed = measure.ClosedLoop
	}
	if mode, has := value("mode"); has {
		if mode == "closed" || mode == "write" {
			return closed
		}
		return measure.OpenLoop
	}
	if _, has := value("rate"); has {
		return measure.OpenLoop
	}
	if rate, has := value("writes-per-second"); has && rate != "0" {
		return measure.OpenLoop
	}
	return closed
}

func askedOf(parameters map[string]string) string {
	var words []string
	for _, w := range askedWords {
		value, has := parameters[w.parameter]
		mode := parameters["mode"]
		switch {
		case !has, value == w.unsaid && mode != "storm":
		case w.parameter == "rate" && mode == "closed":
			words = append(words, "as fast as possible")
		case (w.parameter == "groups" || w.parameter == "role") && mode == "write":
		case (w.parameter == "rate" || w.parameter == "concurrency") && mode == "alone": // nobody writes
		case w.parameter == "block-size" && parameters["of"] == "server": // it chooses its own
		case w.parameter == "concurrency" && parameters["block-size"] != "" && parameters["message-size"] == "": // of readers
			words = append(words, measure.FormatParameter(value)+" at once")
		case value == "1" && w.one != "":
			words = append(words, w.one)
		default:
			words = append(words, fmt.Sprintf(w.more, measure.FormatParameter(value)))
		}
	}
	return strings.Join(words, ", ")
}
