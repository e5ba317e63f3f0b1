package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/compare"
	"storebench/results/render"
)

// outputs is the one way out: -o FORMAT[=FILE], repeatable.
type outputs struct {
	histogram      bool
	names          []string // of the formats that can tell what there is to tell
	specs          []string
	quiet, verbose bool
	summary        bool // --json
	failOn         string
	failOns        []string          // what --fail-on takes; nil where the command has none
	doing          string            // what takes long before there is something to tell
	private        bool              // they can name accounts and streams, so new files are for their owner alone
	flags          *pflag.FlagSet    // of the command
	baseline       *compare.Baseline // that a report is compared with, or nil
	found          []string          // files that it reads in directories or by patterns
	parsed         []output
}

// output is one format and where it goes.
type output struct {
	format render.Format
	destination
}

// renderer writes a command's report in a format.
type renderer func(f render.Format, w io.Writer) error

// pageFormats are those in which a document is told.
var pageFormats = []string{"text", "json", "html", "markdown"}

// pageRenderer returns the renderer of a document.
func pageRenderer(d page.Document) renderer {
	return func(f render.Format, w io.Writer) error { return page.Write(w, f.Name, d) }
}

// addTo adds the flags of a command that tells something in formats of these
// names.
func (o *outputs) addTo(cmd *cobra.Command, names []string) {
	o.names = names
	flags := cmd.Flags()
	o.flags = flags
	flags.StringArrayVarP(&o.specs, "output", "o", nil,
		fmt.Sprintf("write a `FILE` in the format of its extension (%s; add .zst to compress), or FORMAT[=FILE] (%s); repeatable", strings.Join(o.extensions(), ", "), strings.Join(names, ", ")))
	if slices.Contains(names, summaryFormat) {
		flags.BoolVar(&o.summary, "json", false, "print a JSON summary instead of the text report (-o FILE.json saves the full result file)")
	}
}

// summaryFormat is the format that --json prints.
const summaryFormat = "summary"

// formatByExtension gives the format of -o FILE.
var formatByExtension = map[string]string{
	".html": "html", ".json": "json", ".md": "markdown", ".txt": "text", ".xml": "junit", ".prom": "prometheus", ".csv": "csv",
}

// extensions returns the file extensions that the command can write, sorted.
func (o *outputs) extensions() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(formatByExtension)), func(ext string) bool { return !slices.Contains(o.names, formatByExtension[ext]) })
}

// split returns the format and the file of a value of -o. The file is empty for stdout.
func (o *outputs) split(spec string) (format, file string, err error) {
	format, file, toFile := strings.Cut(spec, "=")
	ext := strings.ToLower(filepath.Ext(strings.TrimSuffix(spec, ".zst")))
	switch {
	case slices.Contains(o.names, format) && toFile && file == "":
		return "", "", usagef("-o %s: a file name is missing after the equals sign", spec)
	case slices.Contains(o.names, format):
		return format, file, nil
	case slices.Contains(o.extensions(), ext) && (!toFile || strings.ContainsAny(format, `/\.`)): // not a mistyped format
		return formatByExtension[ext], spec, nil
	}
	return "", "", usagef("-o %s: expected a file ending in %s, or FORMAT[=FILE] with one of %s", spec, strings.Join(o.extensions(), ", "), strings.Join(o.names, ", "))
}

// addDetail adds the flags that say how much a person wants to read.
func (o *outputs) addDetail(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&o.quiet, "quiet", "q", false, "print only the verdict, and no progress")
	cmd.Flags().BoolVarP(&o.verbose, "verbose", "v", false, "also print every threshold, measurement and round")
}

// What --fail-on takes.
const (
	failFail  = "fail"
	failWarn  = "warn"
	failNever = "never" // where a verdict can be asked for and not be the point
)

// addFailOn adds the flag that says from which status on a diagnosis is a failure for the shell.
func (o *outputs) addFailOn(cmd *cobra.Command) {
	o.failOns = []string{failFail, failWarn}
	cmd.Flags().StringVar(&o.failOn, "fail-on", failFail, "what makes the exit code 3: fail, or warn")
}

func (o *outputs) checkFailOn() error {
	if o.failOns != nil && !slices.Contains(o.failOns, o.failOn) {
		return usagef("--fail-on %q: it takes %s", o.failOn, strings.Join(o.failOns, " or "))
	}
	return nil
}

// check finds every mistake before anything is measured. Plain text goes to
// stdout unless something else does.
func (o *outputs) check(ctx context.Context) error {
	statusLine.begin(os.Stderr, cmp.Or(o.doing, "reading"))
	if o.quiet && o.verbose {
		return usagef("--quiet and --verbose are opposites: give one")
	}
	if err := o.checkFailOn(); err != nil {
		return err
	}
	o.parsed = nil
	taken := map[string]bool{}
	specs := o.specs
	if o.summary {
		specs = append(slices.Clip(specs), summaryFormat)
	}
	for _, spec := range specs {
		name, named, err := o.split(spec)
		if err != nil {
			return err
		}
		format, err := render.Find(name)
		if err != nil { // a format of another kind of document
			format = render.Format{Name: name}
		}
		to, err := findDestination(ctx, named)
		out := output{format, to}
		if err != nil {
			return fmt.Errorf("-o: %w", err)
		}
		if taken[out.file] {
			return usagef("-o %s: two outputs go to %s", spec, out.destination)
		}
		if o.reads(out.file, named, "output") {
			return usagef("-o %s: it would replace what this command reads: name another file", spec)
		}
		taken[out.file] = true
		o.parsed = append(o.parsed, out)
	}
	if !taken[""] {
		text, err := render.Find("text")
		if err != nil {
			return err
		}
		o.parsed = append([]output{{format: text}}, o.parsed...)
	}
	return nil
}

// reads says whether the command was given the file that a flag names, as an argument or by another flag: as it is named,
// or where its links lead.
func (o *outputs) reads(file, named, flag string) bool {
	named, _ = filepath.Abs(named) // else it fits none
	given := slices.Concat(o.flags.Args(), o.found)
	o.flags.Visit(func(f *pflag.Flag) {
		list, isList := f.Value.(pflag.SliceValue)
		switch {
		case f.Name == flag:
		case isList:
			given = append(given, list.GetSlice()...)
		default:
			given = append(given, f.Value.String())
		}
	})
	return file != "" && slices.ContainsFunc(given, func(name string) bool {
		path, err := filepath.Abs(name)
		return err == nil && (path == file || path == named)
	})
}

// saves says whether the run document itself goes to a file of the user's. What
// went into a pipe or a device is not there to be judged again.
func (o *outputs) saves() bool {
	for _, out := range o.parsed {
		if out.format.Name == "json" && out.file != "" && out.open == nil {
			return true
		}
	}
	return false
}

// diagnose writes a diagnosis; its error is the exit code of the status.
func (o *outputs) diagnose(cmd *cobra.Command, d page.Document, status results.Status) error {
	return ending(o.write(cmd.Context(), cmd.OutOrStdout(), pageRenderer(d)), diagnosisCode(status, o.failOn == failWarn))
}

// report tells a report in as much detail as the user wants, and by what --fail-on says.
func (o *outputs) report(r render.Report) renderer {
	r.WarningsFail = o.failOn == failWarn
	r.Histogram = o.histogram
	if o.baseline != nil && !r.Run.Interrupted {
		r.Baseline, _ = o.baseline.Compare(r.Run) // an error is already an incident of the run
	}
	switch {
	case o.quiet:
		r.Detail = render.Brief
	case o.verbose:
		r.Detail = render.Full
	}
	return func(f render.Format, w io.Writer) error { return f.Render(w, r) }
}

// comparison returns the renderer of a comparison.
func (o *outputs) comparison(c *compare.Comparison) renderer {
	view := render.Comparison{Comparison: c}
	if o.verbose {
		view.Detail = render.Full
	}
	return func(f render.Format, w io.Writer) error { return f.Compare(w, view) }
}

// write tells it in every format: what goes to stdout first, because a file may
// lie on the dead volume. Files are saved at the same time, so that it is waited for once.
func (o *outputs) write(ctx context.Context, stdout io.Writer, tell renderer) error {
	statusLine.end()
	failed := make([]error, len(o.parsed))
	for i, out := range o.parsed {
		if out.file == "" {
			failed[i] = tell(out.format, stdout)
		}
	}
	mode := forAll
	if o.private {
		mode = forOwner
	}
	var saving sync.WaitGroup
	for i, out := range o.parsed {
		if out.file == "" {
			continue
		}
		data, err := encodeFile(out.file, func(w io.Writer) error { return tell(out.format, w) })
		switch {
		case err != nil:
			failed[i] = err
		case out.open != nil:
			failed[i] = out.writeOpen(data)
		default:
			saving.Go(func() { failed[i] = save(ctx, out.file, data, mode) })
		}
	}
	saving.Wait()
	return errors.Join(append(failed, o.annotate(tell))...)
}

// annotate shows on the page of a job in GitHub Actions what is not met, unless an output does so already. It goes
// to stderr, where Actions looks as well: whoever takes stdout gets what was asked for.
func (o *outputs) annotate(tell renderer) error {
	const name = "github"
	asked := func(out output) bool { return out.format.Name == name }
	if os.Getenv("GITHUB_ACTIONS") != "true" || !slices.Contains(o.names, name) || slices.ContainsFunc(o.parsed, asked) {
		return nil
	}
	format, err := render.Find(name)
	if err != nil {
		return err
	}
	return tell(format, os.Stderr)
}
