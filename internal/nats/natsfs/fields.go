package natsfs

import (
	"fmt"
	"reflect"
	"sync"
	"unsafe"

	"github.com/nats-io/nats-server/v2/server"
)

// layout holds the byte offsets of the unexported nats-server fields that this package accesses.
type layout struct {
	storeLock, storeErr, storeLast, storeDirty uintptr
	blockLock, blockFile                       uintptr
	configServer                               uintptr
	serverLock, serverRoutes                   uintptr
	queueReady, queueEntries                   uintptr
}

// fieldSpec identifies an unexported nats-server field, and says where to store its offset.
type fieldSpec struct {
	owner  string // struct type in package server
	name   string
	typ    string // as reflect prints it
	offset *uintptr
}

// fields describes the field behind each of l's offsets.
func (l *layout) fields() []fieldSpec {
	return []fieldSpec{
		{"fileStore", "mu", "sync.RWMutex", &l.storeLock},
		{"fileStore", "werr", "error", &l.storeErr},
		{"fileStore", "lmb", "*server.msgBlock", &l.storeLast},
		{"fileStore", "dirty", "int", &l.storeDirty},
		{"msgBlock", "mu", "sync.RWMutex", &l.blockLock},
		{"msgBlock", "mfn", "string", &l.blockFile},
		{"FileStoreConfig", "srv", "*server.Server", &l.configServer},
		{"Server", "mu", "sync.RWMutex", &l.serverLock},
		{"Server", "routes", "map[string][]*server.client", &l.serverRoutes},
		{"ipQueue", "ch", "chan struct {}", &l.queueReady},
		{"ipQueue", "elts", "[]*server.CommittedEntry", &l.queueEntries},
	}
}

// loadLayout computes the layout once. It does no I/O.
var loadLayout = sync.OnceValues(func() (layout, error) {
	store := fileStorePointer(nil).Type().Elem()
	return findLayout(store)
})

// findLayout looks up the offsets, given the type fileStore. It fails if a field is missing or has a
// different type.
func findLayout(store reflect.Type) (layout, error) {
	owners := ownerTypes(store)
	var l layout
	for _, spec := range l.fields() {
		owner := owners[spec.owner]
		if owner == nil {
			return layout{}, fmt.Errorf("nats-server %s has no type %s in its file store: storebench requires %s",
				server.VERSION, spec.owner, TestedVersion)
		}
		offset, err := fieldOffset(owner, spec)
		if err != nil {
			return layout{}, err
		}
		*spec.offset = offset
	}
	return l, nil
}

// ownerTypes returns the struct types that contain the fields, by fieldSpec.owner. An unexported type cannot
// be named here, so it is reached through a field or method that uses it.
func ownerTypes(store reflect.Type) map[string]reflect.Type {
	applyQueue := reflect.TypeOf(server.RaftNode.ApplyQ).Out(0).Elem() // the method returns an *ipQueue
	owners := map[string]reflect.Type{
		store.Name():      store,
		"FileStoreConfig": reflect.TypeFor[server.FileStoreConfig](),
		"Server":          reflect.TypeFor[server.Server](),
		"ipQueue":         applyQueue,
	}
	if lastBlock, ok := store.FieldByName("lmb"); ok && lastBlock.Type.Kind() == reflect.Pointer {
		block := lastBlock.Type.Elem() // msgBlock
		owners[block.Name()] = block
	}
	return owners
}

// fieldOffset returns the byte offset of a field in owner, after checking its type.
func fieldOffset(owner reflect.Type, spec fieldSpec) (uintptr, error) {
	f, ok := owner.FieldByName(spec.name)
	// A longer Index means a field of an embedded struct, whose Offset is not relative to owner.
	if !ok || len(f.Index) != 1 {
		return 0, fmt.Errorf("nats-server %s has no field %s.%s: storebench requires %s",
			server.VERSION, spec.owner, spec.name, TestedVersion)
	}
	if got := f.Type.String(); got != spec.typ {
		return 0, fmt.Errorf("nats-server %s has field %s.%s of type %s, not %s: storebench requires %s",
			server.VERSION, spec.owner, spec.name, got, spec.typ, TestedVersion)
	}
	return f.Offset, nil
}

// fileStorePointer returns fs, which may be nil, as a value of type *server.fileStore.
func fileStorePointer(fs unsafe.Pointer) reflect.Value {
	var v any
	// An interface value is its type descriptor and, for a pointer type, the
	// pointer itself.
	words := (*[2]unsafe.Pointer)(unsafe.Pointer(&v))
	words[0] = unsafe.Pointer(&fileStoreType)
	words[1] = fs
	return reflect.ValueOf(v)
}

// setServer sets FileStoreConfig.srv, so that a store created from cfg uses the I/O semaphore and log of s.
func (l layout) setServer(cfg *server.FileStoreConfig, s *server.Server) {
	*(**server.Server)(unsafe.Add(unsafe.Pointer(cfg), l.configServer)) = s
}

// addEmptyRoute adds an entry without connections to Server.routes, so that s appears to have a route.
func (l layout) addEmptyRoute(s *server.Server) {
	lock := (*sync.RWMutex)(unsafe.Add(unsafe.Pointer(s), l.serverLock))
	lock.Lock()
	defer lock.Unlock()
	routes := *(*map[string][]unsafe.Pointer)(unsafe.Add(unsafe.Pointer(s), l.serverRoutes))
	routes["none"] = nil
}

// applyQueue returns the channel that signals committed entries of a Raft node, and a function that
// removes and returns them. The queue's own methods are generic, and cannot be linked.
func (l layout) applyQueue(node server.RaftNode) (ready <-chan struct{}, pop func() []*server.CommittedEntry) {
	queue := node.ApplyQ()
	entries := (*[]*server.CommittedEntry)(unsafe.Add(unsafe.Pointer(queue), l.queueEntries))
	ready = *(*chan struct{})(unsafe.Add(unsafe.Pointer(queue), l.queueReady))
	pop = func() []*server.CommittedEntry {
		queue.Lock()
		defer queue.Unlock()
		committed := *entries
		*entries = nil
		return committed
	}
	return ready, pop
}

// The accessors below take a *fileStore or *msgBlock. Callers must hold the same locks as nats-server.

// storeMutex returns fileStore.mu.
func (l layout) storeMutex(fs unsafe.Pointer) *sync.RWMutex {
	return (*sync.RWMutex)(unsafe.Add(fs, l.storeLock))
}

// blockMutex returns msgBlock.mu.
func (l layout) blockMutex(mb unsafe.Pointer) *sync.RWMutex {
	return (*sync.RWMutex)(unsafe.Add(mb, l.blockLock))
}

// writeErr returns fileStore.werr, the sticky write error.
func (l layout) writeErr(fs unsafe.Pointer) error {
	return *(*error)(unsafe.Add(fs, l.storeErr))
}

// lastBlock returns fileStore.lmb, the *msgBlock that is being written.
func (l layout) lastBlock(fs unsafe.Pointer) unsafe.Pointer {
	return *(*unsafe.Pointer)(unsafe.Add(fs, l.storeLast))
}

// incrementDirty increments fileStore.dirty, which counts the changes since index.db was written.
func (l layout) incrementDirty(fs unsafe.Pointer) {
	*(*int)(unsafe.Add(fs, l.storeDirty))++
}

// blockPath returns msgBlock.mfn, the path of the block's file.
func (l layout) blockPath(mb unsafe.Pointer) string {
	return *(*string)(unsafe.Add(mb, l.blockFile))
}
