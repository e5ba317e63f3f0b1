package discover

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"

	"storebench/internal/escape"
	"storebench/internal/nats/monitor"
	"storebench/internal/units"
)

// Errors of a file. It may be any other file, with secrets, so none quotes it.
var (
	errContext = errors.New("is a context of the nats CLI, which must be the only source")
	errFormat  = errors.New("expected NACK resources, a stream or consumer configuration of the nats CLI, " +
		"or JSON from /jsz, nats stream info --json or nats consumer info --json")
	errNoInfo = errors.New("the dump has no stream settings: " +
		"save /jsz?accounts=true&streams=true&consumers=true&config=true")
	errTemplate = errors.New("this is an unrendered template; render it: " + pipeFrom("helm template CHART"))
)

// pipeFrom returns the command line that reads the output of a command.
func pipeFrom(command string) string { return command + " | storebench ... --workload-from -" }

// files collects the documents of some files.
type files struct {
	dumps cluster // by server ID
	// infos has the streams that are not part of a dump. They are taken to share a server.
	infos       Server
	definitions map[string]*stream // the streams of infos that are only defined, by name and scope
	consumers   []fileConsumer
	skipped     []string // the kind of each Kubernetes resource that defines no stream or consumer
	paths       []string // that were read
	unknownKeys []string // of NACK resources
}

// fileConsumer is a consumer that has not been added to its stream yet.
type fileConsumer struct {
	monitor.Consumer
	stream   string // empty if the file does not name it
	scope    scope
	position string
}

func newFiles() *files {
	return &files{dumps: cluster{}, infos: Server{Name: "the given streams"}, definitions: map[string]*stream{}}
}

// fromFiles reads files, directories and pipes. Two samples of one stream give its current rate.
func (src Source) fromFiles() (Found, error) {
	f := newFiles()
	for _, location := range src.Locations {
		if err := f.readLocation(location, src.Stdin); err != nil {
			return Found{}, err
		}
	}
	found, err := f.busiest(src.Itemize)
	found.Files = f.paths
	if errors.Is(err, errNoStreams) || errors.Is(err, errOnlyMemory) {
		err = fmt.Errorf("%s: %w", src.Name(), err)
	}
	return found, err
}

// busiest returns the workload of the documents. itemize is Source.Itemize.
func (f *files) busiest(itemize bool) (Found, error) {
	hasSingles := len(f.infos.streams)+len(f.consumers) > 0
	switch {
	case len(f.dumps) > 0 && hasSingles:
		return Found{}, errors.New("give either /jsz dumps, or files of single streams and consumers")
	case len(f.dumps) > 0:
		return f.dumps.busiest(itemize)
	case !hasSingles && f.skipped != nil:
		return Found{}, fmt.Errorf("%w among %s (%s); if those generate the streams, render them: %s",
			errNoStreams, units.Plural(len(f.skipped), "resource"), listNames(f.skipped),
			pipeFrom("helm template CHART")+", or the same with kubectl kustomize DIR")
	}
	byName, err := f.streamsByName()
	if err != nil {
		return Found{}, err
	}
	repeated, err := f.attachConsumers(byName)
	if err != nil {
		return Found{}, err
	}
	found, err := cluster{"": &f.infos}.busiest(itemize)
	var homonyms []string
	for name, streams := range byName {
		if len(streams) > 1 && streams[0].isDefinition() {
			homonyms = append(homonyms, name)
		}
	}
	found.unknownKeys = append(found.unknownKeys, f.unknownKeys...)
	found.notes.addNames("counted once for each namespace or account that defines them", homonyms)
	found.notes.addNames("consumers that are defined twice count once", repeated)
	found.notes.addNames("skipped "+units.Plural(len(f.skipped), "other resource"), f.skipped)
	return found, err
}

// streamsByName returns the streams of f.infos, after removing those that were later re-created.
func (f *files) streamsByName() (map[string][]*stream, error) {
	byName := map[string][]*stream{}
	for _, s := range f.infos.sorted() {
		byName[s.Name] = append(byName[s.Name], s)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		streams := byName[name]
		defined := slices.IndexFunc(streams, (*stream).isDefinition)
		if defined >= 0 && slices.ContainsFunc(streams, func(s *stream) bool { return !s.isDefinition() }) {
			return nil, fmt.Errorf("%s: stream %s also has a file with its state and settings: give only one of them",
				streams[defined].definedAt, name)
		}
	}
	replaced := map[*stream]bool{}
	for _, old := range f.infos.streams {
		replaced[old] = slices.ContainsFunc(byName[old.Name], func(s *stream) bool { return s.replaces(old) })
	}
	maps.DeleteFunc(f.infos.streams, func(_ string, s *stream) bool { return replaced[s] })
	for name, streams := range byName {
		byName[name] = slices.DeleteFunc(streams, func(s *stream) bool { return replaced[s] })
	}
	return byName, nil
}

// attachConsumers adds each consumer to its stream. Of several with one name, it keeps the last, and returns the name
// if they are definitions.
func (f *files) attachConsumers(byName map[string][]*stream) (repeated []string, _ error) {
	type id struct {
		stream   *stream
		consumer string
	}
	indexes := map[id]int{}
	all := f.infos.sorted()
	for _, c := range f.consumers {
		s, err := c.findStream(byName, all)
		if err != nil {
			return nil, fmt.Errorf("%s: consumer %s: %w", c.position, cmp.Or(c.Name, "without a name"), err)
		}
		i, known := indexes[id{s, c.Name}]
		if !known || c.Name == "" {
			indexes[id{s, c.Name}] = len(s.Consumers)
			s.Consumers = append(s.Consumers, c.Consumer)
			continue
		}
		s.Consumers[i] = c.Consumer
		if !isSet(c.Created) {
			repeated = append(repeated, c.Name)
		}
	}
	return repeated, nil
}

// findStream returns the stream of c. A configuration of the nats CLI names none, so it belongs to the only stream, or
// to the only one that its filter matches.
func (c fileConsumer) findStream(byName map[string][]*stream, all []*stream) (*stream, error) {
	const advice = "add its definition, or the output of nats stream info %s --json, with another --workload-from"
	if c.stream != "" {
		candidates := byName[c.stream]
		if len(candidates) == 0 {
			return nil, fmt.Errorf("its stream %s is missing: "+advice, c.stream, c.stream)
		}
		closer := func(a, b *stream) int { return cmp.Compare(c.scope.closeness(a.scope), c.scope.closeness(b.scope)) }
		return slices.MaxFunc(candidates, closer), nil
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("its stream is missing: "+advice, "STREAM")
	}
	if len(all) > 1 {
		all = slices.DeleteFunc(slices.Clone(all), func(s *stream) bool { return !s.overlapsFilter(c.Consumer) })
	}
	if len(all) != 1 {
		return nil, errors.New(`several streams are given, and it names none: add "stream_name": "STREAM" to the file`)
	}
	return all[0], nil
}

// readLocation reads standard input, a file, or the JSON and YAML files of a directory.
func (f *files) readLocation(location string, stdin io.Reader) error {
	if location == Stdin {
		if file, isFile := stdin.(*os.File); isFile && term.IsTerminal(int(file.Fd())) {
			return errors.New("standard input is a terminal: pipe the definitions in, or name their file")
		}
		return f.readNonEmpty(stdinName, stdin)
	}
	r, err := os.Open(location)
	if err != nil {
		return withoutOperation(err)
	}
	defer r.Close()
	if info, err := r.Stat(); err == nil && info.IsDir() {
		return f.readDirectory(location)
	}
	f.paths = append(f.paths, location)
	return f.readNonEmpty(location, r)
}

// readNonEmpty is like read, but an empty input is an error: the command that wrote it has probably failed.
func (f *files) readNonEmpty(name string, r io.Reader) error {
	count, err := f.read(name, r)
	if err == nil && count == 0 {
		return fmt.Errorf("%s is empty: %w", name, errFormat)
	}
	return err
}

// renderCommands has the command for a directory that holds one of these files. Its other files lack the values and
// patches that the command applies.
var renderCommands = map[string]string{
	"Chart.yaml": "helm template", "kustomization.yaml": "kubectl kustomize", "kustomization.yml": "kubectl kustomize",
}

// listDocuments returns the JSON and YAML files in dir and below it, except for hidden ones.
func listDocuments(dir string) (paths []string, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, withoutOperation(err)
	}
	for _, entry := range entries {
		if command := renderCommands[entry.Name()]; command != "" {
			render := pipeFrom(command + " " + escape.ShellJoin(dir))
			return nil, fmt.Errorf("%s has a %s; render it: %s", dir, entry.Name(), render)
		}
	}
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		switch {
		case strings.HasPrefix(entry.Name(), "."):
		case entry.IsDir():
			below, err := listDocuments(path)
			if err != nil {
				return nil, err
			}
			paths = append(paths, below...)
		case HasDocumentExtension(path):
			paths = append(paths, path)
		}
	}
	return paths, nil
}

// readDirectory reads the files of listDocuments.
func (f *files) readDirectory(dir string) error {
	paths, err := listDocuments(dir)
	if err != nil {
		return err
	}
	if paths == nil {
		return fmt.Errorf("%s has no .yaml or .json file: %w", dir, errFormat)
	}
	f.paths = append(f.paths, paths...)
	for _, path := range paths {
		r, err := os.Open(path)
		if err != nil {
			return withoutOperation(err)
		}
		_, err = f.read(path, r)
		_ = r.Close() // only read
		if err != nil {
			return err
		}
	}
	return nil
}

// HasDocumentExtension reports whether name is that of a JSON or YAML file.
func HasDocumentExtension(name string) bool {
	return slices.Contains([]string{".json", ".yaml", ".yml"}, filepath.Ext(name))
}

// withoutOperation returns an error of package os as "PATH: reason".
func withoutOperation(err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("%s: %w", pathErr.Path, pathErr.Err)
	}
	return err
}

// read adds the documents of a file, and returns their number.
func (f *files) read(name string, r io.Reader) (count int, _ error) {
	data, err := io.ReadAll(io.LimitReader(r, maxJSONSize+1))
	if err != nil {
		return 0, withoutOperation(err)
	}
	if len(data) > maxJSONSize {
		return 0, fmt.Errorf("%s: too large (over %d MiB)", name, maxJSONSize>>20)
	}
	documents, err := splitDocuments(name, data)
	if errors.Is(err, errFormat) && filepath.Ext(name) == ".conf" {
		return 0, fmt.Errorf("%w; pass a server's configuration to --nats-config", err)
	}
	if err != nil {
		return 0, err
	}
	for _, d := range documents {
		const maxDepth = 4 // a list of lists of responses, each with a list of streams
		if err := f.add(d, maxDepth); err != nil {
			return 0, fmt.Errorf("%s: %w", d.position(), err)
		}
	}
	return len(documents), nil
}

// add adds a document, whose keys show what it is. depth is the number of lists and wrappers that it may be.
func (f *files) add(d document, depth int) error {
	if depth < 0 {
		return errFormat
	}
	keys := parseObject(d.data)
	t := resourceType{keys.text("apiVersion"), keys.text("kind")}
	switch {
	case keys == nil:
		return f.addList(d, depth)
	case t.isResource() && t.isList():
		return f.addList(d.part(keys["items"]), depth)
	case t.isResource() || keys.has("kind") && keys.has("spec"):
		return f.addResource(d, t, keys)
	case d.isYAML() && valuesFile.MatchString(filepath.Base(d.file)):
		return notRendered(d, errFormat)
	case keys.has("workload", "extends", "steps") && keys.has("name"):
		return errors.New("this is a profile of storebench: pass it to --profile")
	case keys.has("url") && !d.isYAML():
		return errContext
	case keys.has("server") && keys.has("data"): // from nats server request jsz
		return f.add(d.part(keys["data"]), depth-1)
	case keys.has("server_id") && keys.has("streams"):
		return f.addDump(d)
	case isListResponse(keys) && !d.isYAML():
		return cmp.Or(f.addList(d.part(keys["streams"]), depth), f.addList(d.part(keys["consumers"]), depth))
	}
	return notRendered(d, f.addSingle(d, keys))
}

// valuesFile matches the customary names of Helm values.
var valuesFile = regexp.MustCompile(`^values[-_.]`)

// notRendered adds to the error of a YAML document, which is no Kubernetes resource, how to render it.
func notRendered(d document, err error) error {
	if err == nil || !d.isYAML() {
		return err
	}
	if command := renderCommands[filepath.Base(d.file)]; command != "" {
		return fmt.Errorf("%w; render it: %s", err, pipeFrom(command+" "+escape.ShellJoin(filepath.Dir(d.file))))
	}
	file := escape.ShellJoin(d.file)
	if d.file == stdinName {
		file = "VALUES"
	}
	return fmt.Errorf("%w; if these are Helm values, render them: %s", err, pipeFrom("helm template CHART -f "+file))
}

// addList adds the elements of a list, which may be missing.
func (f *files) addList(d document, depth int) error {
	var list []json.RawMessage
	if d.data != nil && json.Unmarshal(d.data, &list) != nil {
		return errFormat
	}
	for _, element := range list {
		if err := f.add(d.part(element), depth-1); err != nil {
			return err
		}
	}
	return nil
}

// isListResponse reports whether a document has lists of streams and consumers, and nothing that could change them.
func isListResponse(keys object) bool {
	for key := range keys {
		if !slices.Contains([]string{"streams", "consumers", "type", "total", "offset", "limit", "missing"}, key) {
			return false
		}
	}
	return keys.has("streams", "consumers")
}

// addDump adds a response of /jsz.
func (f *files) addDump(d document) error {
	var dump struct {
		monitor.Jsz
		ID string `json:"server_id"`
	}
	if err := json.Unmarshal(d.data, &dump); err != nil {
		return typeError(err)
	}
	if !f.dumps.server(fmt.Sprintf("server %.8s", dump.ID)).addJsz(&dump.Jsz) {
		return errNoInfo
	}
	return nil
}

// typeError names the key of an error of json.Unmarshal, without its value.
func typeError(err error) error {
	if wrongType, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrongType.Field != "" {
		key := wrongType.Field[strings.LastIndex(wrongType.Field, ".")+1:]
		return fmt.Errorf("%.40s has a value of the wrong type: %w", key, errFormat)
	}
	return errFormat
}

// addSingle adds a stream or a consumer: what a server reports of it, or its configuration, which may be under the key
// config.
func (f *files) addSingle(d document, keys object) error {
	config := parseObject(keys["config"])
	if config == nil {
		config = keys
	}
	isConsumer := keys.has("stream_name") ||
		config.has("durable_name", "ack_policy", "deliver_policy", "deliver_subject", "filter_subject", "filter_subjects")
	isStream := config.has("subjects", "retention", "storage", "mirror", "sources", "max_age", "max_msgs", "max_bytes",
		"num_replicas")
	switch {
	case isConsumer && keys.has("delivered"):
		return f.addConsumerInfo(d, keys)
	case isConsumer:
		return f.addConsumerConfig(d, keys, config)
	case keys.has("config") && keys.has("state"):
		return f.addStreamInfo(d)
	case isStream:
		return f.addStreamConfig(d, keys, config)
	}
	return errFormat
}

// addConsumerInfo adds the output of nats consumer info --json.
func (f *files) addConsumerInfo(d document, keys object) error {
	c := fileConsumer{stream: keys.text("stream_name"), position: d.position()}
	if err := json.Unmarshal(d.data, &c.Consumer); err != nil {
		return typeError(err)
	}
	if err := checkConsumer(c.Config.Settings); err != nil {
		return fmt.Errorf("consumer %s: %w", c.Name, err)
	}
	f.consumers = append(f.consumers, c)
	return nil
}

// addStreamInfo adds the output of nats stream info --json, or the backup.json of a backup.
func (f *files) addStreamInfo(d document) error {
	var info struct {
		monitor.Stream
		At time.Time `json:"ts"`
	}
	if err := json.Unmarshal(d.data, &info); err != nil {
		return typeError(err)
	}
	if info.Config == nil || info.Config.Name == "" {
		return errFormat
	}
	if err := checkStream(info.Config.Settings); err != nil {
		return fmt.Errorf("stream %s: %w", info.Config.Name, err)
	}
	// Streams of two accounts can have one name. A backup's state has no time of its own.
	f.infos.add(info.Created.Truncate(time.Minute).String(), info.Stream, cmp.Or(info.At, info.State.LastTime))
	return nil
}
