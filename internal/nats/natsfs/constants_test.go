package natsfs

import (
	"errors"
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"regexp"
	"strconv"
	"time"
)

// copiedConstants are the values that this package copies from nats-server. function names the
// function that declares a local constant.
var copiedConstants = []struct {
	function, name string
	value          int64
}{
	{"", "minConcurrentIOs", MinConcurrentIO},
	{"", "maxConcurrentIOs", MaxConcurrentIO},
	{"", "defaultMediumBlockSize", groupBlockSize},
	{"", "defaultKVBlockSize", kvBlockSize},
	{"", "defaultLargeBlockSize", batchBlockSize},
	{"", "pauseQuorumThreshold", MaxUnapplied},
	{"(*consumerFileStore).flushLoop", "minTime", int64(StateWriteInterval)},
	{"(*jetStream).monitorStream", "compactInterval", int64(compactInterval)},
	{"(*jetStream).monitorStream", "compactNumMin", int64(StreamSnapshots.Entries)},
	{"(*jetStream).monitorStream", "compactSizeMin", int64(StreamSnapshots.Bytes)},
	{"(*jetStream).monitorConsumer", "compactInterval", int64(compactInterval)},
	{"(*jetStream).monitorConsumer", "compactNumMin", int64(ConsumerSnapshots.Entries)},
	{"(*jetStream).monitorConsumer", "compactSizeMin", int64(ConsumerSnapshots.Bytes)},
	{"(*jetStream).monitorConsumer", "minSnapDelta", int64(ConsumerSnapshots.MinInterval)},
}

// checkConstants compares the copied constants with nats-server's source.
func checkConstants(nats source) error {
	var errs []error
	for _, c := range copiedConstants {
		expr := nats.value("server", c.name)
		if c.function != "" {
			expr = localValue(nats.function("server", c.function), c.name)
		}
		if got, err := evalInteger(nats, expr); err != nil || got != c.value {
			errs = append(errs, fmt.Errorf("nats-server's %s %s is %q, not %d", c.function, c.name, expr, c.value))
		}
	}
	ops := nats.iotas("server", "entryOp")
	if ops["updateDeliveredOp"] != updateDeliveredOp || ops["updateAcksOp"] != updateAcksOp || ops["updateSkipOp"] != updateSkipOp {
		errs = append(errs, errors.New("the operations of a consumer's Raft log have other numbers"))
	}
	return errors.Join(errs...)
}

// localValue returns the initializer of a constant that f declares, or "". f may be nil.
func localValue(f *ast.FuncDecl, name string) (expr string) {
	if f == nil {
		return ""
	}
	ast.Inspect(f, func(n ast.Node) bool {
		if spec, ok := n.(*ast.ValueSpec); ok && spec.Names[0].Name == name && len(spec.Values) == 1 {
			expr = types.ExprString(spec.Values[0])
		}
		return true
	})
	return expr
}

var identifier = regexp.MustCompile(`\b[a-zA-Z][\w.]*`)

// evalInteger evaluates a constant expression of package server.
func evalInteger(nats source, expr string) (int64, error) {
	units := map[string]time.Duration{"time.Millisecond": time.Millisecond, "time.Second": time.Second, "time.Minute": time.Minute}
	expr = identifier.ReplaceAllStringFunc(expr, func(name string) string {
		if unit, ok := units[name]; ok {
			return strconv.FormatInt(int64(unit), 10)
		}
		return "(" + nats.value("server", name) + ")"
	})
	result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, expr)
	if err != nil {
		return 0, err
	}
	value, _ := constant.Int64Val(result.Value)
	return value, nil
}
