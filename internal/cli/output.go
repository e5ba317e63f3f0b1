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

	"storebench/internal/escape"
	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/render"
)

// outputs holds the output flags of a command, chiefly the repeatable -o FORMAT[=FILE].
type outputs struct {
	formats        []string // supported format names
	specs          []string // values of -o
	quiet, verbose bool
	histogram      bool
	summary        bool // --json
	failOn         string
	private        bool           // new files get privateMode, since they may name accounts and streams
	flags          *pflag.FlagSet // all flags of the command
	inputs         []string       // input files found through directories and patterns
	parsed         []output       // set by prepare
}

// output is one format and where it goes.
type output struct {
	format string
	outputFile
}

// pageFormats are the formats of a pageReport.
var pageFormats = []string{"text", "json", "html", "markdown"}

// pageReport is the report of a command that lays out its own page.
type pageReport struct{ page.Document }

func (r pageReport) Write(w io.Writer, format string, _ render.Options) error {
	return page.Write(w, format, r.Document)
}

// addTo adds the flags that select among the named formats.
func (o *outputs) addTo(cmd *cobra.Command, names []string) {
	o.formats = names
	flags := cmd.Flags()
	o.flags = flags
	usage := fmt.Sprintf("also write a report to `FILE`, such as report.html\n. Its extension sets the format (%s; "+
		"add .zst to compress). FORMAT=FILE also sets it, and FORMAT alone replaces the text on stdout (%s). Repeatable",
		strings.Join(o.extensions(), ", "), strings.Join(names, ", "))
	flags.StringArrayVarP(&o.specs, "output", "o", nil, usage)
	if slices.Contains(names, summaryFormat) {
		flags.BoolVar(&o.summary, "json", false,
			"print a JSON summary instead of the text report\n (-o FILE.json saves the full result file)")
	}
}

// summaryFormat is the format that --json prints.
const summaryFormat = "summary"

// formatByExtension selects the format of -o FILE.
var formatByExtension = map[string]string{
	".csv": "csv", ".html": "html", ".json": "json", ".md": "markdown", ".txt": "text", ".xml": "junit",
}

// extensions returns the file extensions that the command can write, sorted.
func (o *outputs) extensions() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(formatByExtension)), func(ext string) bool {
		return !slices.Contains(o.formats, formatByExtension[ext])
	})
}

// parseSpec returns the format and the file of a value of -o. The file is empty for stdout.
func (o *outputs) parseSpec(spec string) (format, file string, err error) {
	format, file, toFile := strings.Cut(spec, "=")
	ext := strings.ToLower(filepath.Ext(strings.TrimSuffix(spec, ".zst")))
	mistypedFormat := toFile && !strings.ContainsAny(format, `/\.`)
	switch {
	case spec == "/dev/stdout":
		return "text", "", nil
	case slices.Contains(o.formats, format) && toFile && file == "":
		return "", "", usagef("-o %s: missing file name after =", spec)
	case slices.Contains(o.formats, format):
		return format, file, nil
	case slices.Contains(o.extensions(), ext) && !mistypedFormat:
		return formatByExtension[ext], spec, nil
	case format == "csv", ext == ".csv" && !mistypedFormat:
		return "", "", usagef("-o %s: only a benchmark has CSV output; use a file ending in %s",
			spec, strings.Join(o.extensions(), ", "))
	}
	return "", "", usagef("-o %s: expected a file ending in %s, or FORMAT[=FILE] with one of %s",
		spec, strings.Join(o.extensions(), ", "), strings.Join(o.formats, ", "))
}

func (o *outputs) addVerbosityFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&o.quiet, "quiet", "q", false, "print only the verdict, and no progress")
	cmd.Flags().BoolVarP(&o.verbose, "verbose", "v", false, "also print the reasons and other measurements")
}

// Values of --fail-on.
const (
	failOnFail  = "fail"
	failOnWarn  = "warn"
	failOnNever = "never"
)

// addFailOn adds --fail-on to a diagnostic command.
func (o *outputs) addFailOn(cmd *cobra.Command) {
	addFlag(cmd, &o.failOn, "fail-on", oneOf(failOnFail, failOnWarn),
		"lowest `LEVEL` that exits 3: fail (default) or warn")
}

// addVerdictFlags adds --threshold and --fail-on.
func (o *outputs) addVerdictFlags(cmd *cobra.Command, thresholds *[]profiles.Threshold) {
	parse := func(text string) (profiles.Threshold, error) {
		t, err := profiles.ParseThreshold(text)
		t.Source = "Set with --threshold."
		return t, err
	}
	addRepeatedFlag(cmd, thresholds, "threshold", parse,
		"fail unless `EXPR` holds, such as 'fsync.p99<10ms'\n or 'write_throughput>100MB/s'")
	addFlag(cmd, &o.failOn, "fail-on", oneOf(failOnFail, failOnWarn, failOnNever),
		"`LEVEL` that exits 3: fail (default), warn or never")
}

func (o *outputs) addHistogram(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&o.histogram, "histogram", false, "print a latency histogram for each row of the latency tables")
}

// prepare validates the flags and resolves the destinations before anything is measured. Text goes
// to stdout unless another format does.
func (o *outputs) prepare(ctx context.Context) error {
	if o.quiet && o.verbose {
		return usagef("--quiet cannot be used with --verbose")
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
		file, err := resolveOutput(ctx, named, o.possibleInputs())
		out := output{name, file}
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
		o.parsed = append([]output{{format: "text"}}, o.parsed...)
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
	return slices.ContainsFunc(o.parsed, func(out output) bool { return out.format == "json" && out.Regular })
}

// writeDiagnosis writes d to every output, and returns the exit error of status.
func (o *outputs) writeDiagnosis(cmd *cobra.Command, d page.Document, status results.Status) error {
	writeErr := o.write(cmd.Context(), cmd.OutOrStdout(), pageReport{d})
	return finalError(writeErr, statusExitError(status, o.failOn == failOnWarn))
}

// options returns what the flags select of a report.
func (o *outputs) options() render.Options {
	options := render.Options{Histogram: o.histogram, WarningsFail: o.failOn == failOnWarn}
	if o.quiet {
		options.Detail = render.Brief
	} else if o.verbose {
		options.Detail = render.Full
	}
	return options
}

// write renders every output. stdout is first, because a file may be on a hung volume. Files are
// saved concurrently, so that their timeouts do not add up.
func (o *outputs) write(ctx context.Context, stdout io.Writer, report render.Report) error {
	errs := make([]error, len(o.parsed))
	for i, out := range o.parsed {
		if out.Path == "" {
			errs[i] = report.Write(stdout, out.format, o.options())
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
		data, err := encodeFile(out.Path, func(w io.Writer) error { return report.Write(w, out.format, o.options()) })
		if errs[i] = err; err == nil {
			wg.Go(func() { errs[i] = save(ctx, out.Path, data, mode) })
		}
	}
	wg.Wait()
	o.confirmSaved(errs)
	return errors.Join(append(errs, o.annotate(report))...)
}

// confirmSaved names the regular files that were written, in one line on stderr. errs has the outcome of each output.
func (o *outputs) confirmSaved(errs []error) {
	var paths []string
	for i, out := range o.parsed {
		if out.Regular && errs[i] == nil {
			paths = append(paths, escape.Terminal(out.Path))
		}
	}
	if paths != nil && !o.quiet {
		fmt.Fprintln(os.Stderr, "Wrote", strings.Join(paths, ", "))
	}
}

// annotate prints GitHub Actions annotations when running there, unless an output already does.
// It uses stderr, which Actions also reads, to leave stdout unchanged.
func (o *outputs) annotate(report render.Report) error {
	const name = "github"
	isGitHub := func(out output) bool { return out.format == name }
	inActions := os.Getenv("GITHUB_ACTIONS") == "true"
	if !inActions || !slices.Contains(o.formats, name) || slices.ContainsFunc(o.parsed, isGitHub) {
		return nil
	}
	return report.Write(os.Stderr, name, o.options())
}
