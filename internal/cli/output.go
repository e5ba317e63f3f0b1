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

// outputs holds the output flags of a command, chiefly the repeatable -o FORMAT[=FILE].
type outputs struct {
	histogram      bool
	formats        []string // supported format names
	specs          []string // values of -o
	quiet, verbose bool
	summary        bool // --json
	failOn         string
	failOnLevels   []string          // valid values of --fail-on; nil without that flag
	private        bool              // new files get privateMode, since they may name accounts and streams
	flags          *pflag.FlagSet    // all flags of the command
	baseline       *compare.Baseline // may be nil
	inputs         []string          // input files found through directories and patterns
	parsed         []output          // set by prepare
}

// output is one format and where it goes.
type output struct {
	format render.Format
	outputFile
}

// renderer writes a command's report in a format.
type renderer func(f render.Format, w io.Writer) error

// pageFormats are the formats of a page.Document.
var pageFormats = []string{"text", "json", "html", "markdown"}

// pageRenderer returns the renderer of a document.
func pageRenderer(d page.Document) renderer {
	return func(f render.Format, w io.Writer) error { return page.Write(w, f.Name, d) }
}

// addTo adds the flags that select among the named formats.
func (o *outputs) addTo(cmd *cobra.Command, names []string) {
	o.formats = names
	flags := cmd.Flags()
	o.flags = flags
	flags.StringArrayVarP(&o.specs, "output", "o", nil,
		fmt.Sprintf("also write a report to `FILE`, in the format of its extension (%s; add .zst to compress). FORMAT=FILE sets the format, and FORMAT alone replaces the text on stdout (%s). Repeatable", strings.Join(o.extensions(), ", "), strings.Join(names, ", ")))
	if slices.Contains(names, summaryFormat) {
		flags.BoolVar(&o.summary, "json", false, "print a JSON summary instead of the text report (-o FILE.json saves the full result file)")
	}
}

// summaryFormat is the format that --json prints.
const summaryFormat = "summary"

// formatByExtension selects the format of -o FILE.
var formatByExtension = map[string]string{
	".html": "html", ".json": "json", ".md": "markdown", ".txt": "text", ".xml": "junit",
}

// extensions returns the file extensions that the command can write, sorted.
func (o *outputs) extensions() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(formatByExtension)), func(ext string) bool { return !slices.Contains(o.formats, formatByExtension[ext]) })
}

// parseSpec returns the format and the file of a value of -o. The file is empty for stdout.
func (o *outputs) parseSpec(spec string) (format, file string, err error) {
	format, file, toFile := strings.Cut(spec, "=")
	ext := strings.ToLower(filepath.Ext(strings.TrimSuffix(spec, ".zst")))
	switch {
	case spec == "/dev/stdout":
		return "text", "", nil
	case slices.Contains(o.formats, format) && toFile && file == "":
		return "", "", usagef("-o %s: missing file name after =", spec)
	case slices.Contains(o.formats, format):
		return format, file, nil
	case slices.Contains(o.extensions(), ext) && (!toFile || strings.ContainsAny(format, `/\.`)): // not a mistyped format
		return formatByExtension[ext], spec, nil
	}
	return "", "", usagef("-o %s: expected a file ending in %s, or FORMAT[=FILE] with one of %s", spec, strings.Join(o.extensions(), ", "), strings.Join(o.formats, ", "))
}

func (o *outputs) addVerbosityFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&o.quiet, "quiet", "q", false, "print only the verdict, and no progress")
	cmd.Flags().BoolVarP(&o.verbose, "verbose", "v", false, "also print every threshold and measurement")
}

// Values of --fail-on.
const (
	failOnFail  = "fail"
	failOnWarn  = "warn"
	failOnNever = "never"
)

// addFailOn adds --fail-on to a diagnostic command.
func (o *outputs) addFailOn(cmd *cobra.Command) {
	o.failOnLevels = []string{failOnFail, failOnWarn}
	cmd.Flags().StringVar(&o.failOn, "fail-on", failOnFail, "lowest `LEVEL` that exits 3: fail or warn")
}

// checkFailOn returns a usage error if --fail-on has an invalid value.
func (o *outputs) checkFailOn() error {
	if o.failOnLevels != nil && !slices.Contains(o.failOnLevels, o.failOn) {
		return usagef("--fail-on %q: expected %s", o.failOn, strings.Join(o.failOnLevels, " or "))
	}
	return nil
}

// prepare validates the flags and resolves the destinations before anything is measured. Text goes
// to stdout unless another format does.
func (o *outputs) prepare(ctx context.Context) error {
	if o.quiet && o.verbose {
		return usagef("--quiet cannot be used with --verbose")
	}
	if err := o.checkFailOn(); err != nil {
		return err
	}
	o.parsed = nil
	used := map[string]bool{}
	specs := o.specs
	if o.summary {
		specs = append(slices.Clip(specs), summaryFormat)
	}
	for _, spec := range specs {
		name, named, err := o.parseSpec(spec)
		if err != nil {
			return err
		}
		format, err := render.Find(name)
		if err != nil { // not a format of runs; a page.Document needs only the name
			format = render.Format{Name: name}
		}
		file, err := resolveOutput(ctx, named, o.possibleInputs())
		out := output{format, file}
		if err != nil {
			return fmt.Errorf("-o: %w", err)
		}
		if used[out.Path] {
			return usagef("-o %s: two outputs go to %s", spec, cmp.Or(out.Path, "stdout"))
		}
		used[out.Path] = true
		o.parsed = append(o.parsed, out)
	}
	if !used[""] {
		text, err := render.Find("text")
		if err != nil {
			return err
		}
		o.parsed = append([]output{{format: text}}, o.parsed...)
	}
	return nil
}

// possibleInputs returns the arguments and the values of the other flags, any of which may name a file.
func (o *outputs) possibleInputs() []string {
	given := slices.Concat(o.flags.Args(), o.inputs)
	o.flags.Visit(func(f *pflag.Flag) {
		list, isList := f.Value.(pflag.SliceValue)
		switch {
		case f.Name == "output":
		case isList:
			given = append(given, list.GetSlice()...)
		default:
			given = append(given, f.Value.String())
		}
	})
	return given
}

// savesResult reports whether an output saves the result as a regular file, which report can read later.
func (o *outputs) savesResult() bool {
	return slices.ContainsFunc(o.parsed, func(out output) bool { return out.format.Name == "json" && out.Regular })
}

// writeDiagnosis writes d to every output, and returns the exit error of status.
func (o *outputs) writeDiagnosis(cmd *cobra.Command, d page.Document, status results.Status) error {
	return finalError(o.write(cmd.Context(), cmd.OutOrStdout(), pageRenderer(d)), statusExitError(status, o.failOn == failOnWarn))
}

// reportRenderer returns the renderer of a run's report.
func (o *outputs) reportRenderer(r render.Report) renderer {
	r.WarningsFail = o.failOn == failOnWarn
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

// comparisonRenderer returns the renderer of a comparison.
func (o *outputs) comparisonRenderer(c *compare.Comparison) renderer {
	view := render.Comparison{Comparison: c, WarningsFail: o.failOn == failOnWarn}
	if o.verbose {
		view.Detail = render.Full
	}
	return func(f render.Format, w io.Writer) error { return f.Compare(w, view) }
}

// write renders every output. stdout is first, because a file may be on a hung volume. Files are
// saved concurrently, so that their timeouts do not add up.
func (o *outputs) write(ctx context.Context, stdout io.Writer, renderTo renderer) error {
	errs := make([]error, len(o.parsed))
	for i, out := range o.parsed {
		if out.Path == "" {
			errs[i] = renderTo(out.format, stdout)
		}
	}
	mode := publicMode
	if o.private {
		mode = privateMode
	}
	var wg sync.WaitGroup
	for i, out := range o.parsed {
		if out.Path == "" {
			continue
		}
		data, err := encodeFile(out.Path, func(w io.Writer) error { return renderTo(out.format, w) })
		if errs[i] = err; err == nil {
			wg.Go(func() { errs[i] = save(ctx, out.Path, data, mode) })
		}
	}
	wg.Wait()
	return errors.Join(append(errs, o.annotate(renderTo))...)
}

// annotate prints GitHub Actions annotations when running there, unless an output already does.
// It uses stderr, which Actions also reads, to leave stdout unchanged.
func (o *outputs) annotate(renderTo renderer) error {
	const name = "github"
	isGitHub := func(out output) bool { return out.format.Name == name }
	if os.Getenv("GITHUB_ACTIONS") != "true" || !slices.Contains(o.formats, name) || slices.ContainsFunc(o.parsed, isGitHub) {
		return nil
	}
	format, err := render.Find(name)
	if err != nil {
		return err
	}
	return renderTo(format, os.Stderr)
}

// addVerdictFlags adds --threshold and --fail-on.
func (o *outputs) addVerdictFlags(cmd *cobra.Command, thresholds *[]string) {
	o.failOnLevels = []string{failOnFail, failOnWarn, failOnNever}
	cmd.Flags().StringArrayVar(thresholds, "threshold", nil, "add or replace a threshold with a quoted `EXPR`, such as 'fsync.p99<10ms', 'block_write.max<1s' or 'write_throughput>100MB/s' (repeatable)")
	cmd.Flags().StringVar(&o.failOn, "fail-on", failOnFail, "lowest `LEVEL` that exits 3: fail or warn; with never, every verdict exits 0")
}
