package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpWidth is the maximum length of a line of help.
const helpWidth = 80

const (
	helpAllFlag    = "help-all"
	rareAnnotation = "rare" // marks a flag that only --help-all lists
)

// flagGroup is a section of a command's help.
type flagGroup struct {
	title string
	flags []string // in display order
}

// runGroup is the title of the help section that also gets the flags listed in no other.
const runGroup = "Run"

// flagGroups are the help sections of the commands that have --help-all.
var flagGroups = []flagGroup{
	{"Workload", slices.Concat([]string{"profile"}, groupFlagNames(), []string{"workload-from"})},
	{"Connection", loginFlagNames()},
	{"Server", []string{"nats-config", "server-version", "sync", "cipher", "io-semaphore", "memory-limit", "nats-server"}},
	{runGroup, []string{"probe", "skip", "concurrency", "duration", "max-footprint"}},
	{"Gate", []string{"threshold", "fail-on", "baseline", "fail-on-regression", "fail-fast"}},
	{"Output", []string{"output", "json", "histogram", "quiet", "verbose", "label", "help", helpAllFlag}},
}

// addHelpAll groups the flags in the help of cmd, and adds --help-all to list the rare ones too.
func addHelpAll(cmd *cobra.Command) {
	cmd.Flags().BoolFunc(helpAllFlag, "list all flags, with details",
		func(string) error { return cmd.Flags().Set("help", "true") })
}

// markRare lists the named flags of cmd only under --help-all.
func markRare(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		cmd.Flags().Lookup(name).Annotations = map[string][]string{rareAnnotation: nil}
	}
}

// writeHelp prints the help of cmd, wrapped at helpWidth.
func writeHelp(w io.Writer, cmd *cobra.Command) {
	fmt.Fprintf(w, "%s\n\nUsage:\n", wrapText(cmp.Or(cmd.Long, cmd.Short)))
	fmt.Fprintln(w, wrap(strings.Fields(cmd.UseLine()), "  ", "      ", ""))
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(w, "  %s COMMAND\n", cmd.CommandPath())
	}
	if cmd.HasExample() {
		fmt.Fprintf(w, "\nExamples:\n%s\n", wrapExamples(cmd.Example))
	}
	writeCommands(w, cmd)
	writeFlags(w, cmd.Flags())
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(w, "\nRun \"%s COMMAND --help\" for the flags of a command.\n", cmd.CommandPath())
	}
}

// writeCommands prints the subcommands of cmd by group.
func writeCommands(w io.Writer, cmd *cobra.Command) {
	for _, group := range append(slices.Clone(cmd.Groups()), &cobra.Group{Title: "Commands:"}) {
		var rows [][2]string
		for _, sub := range cmd.Commands() {
			if sub.GroupID == group.ID && sub.IsAvailableCommand() {
				rows = append(rows, [2]string{sub.Name(), sub.Short})
			}
		}
		writeSection(w, group.Title, rows, 14)
	}
}

// writeFlags prints the visible flags, in flagGroups sections if the command has --help-all.
func writeFlags(w io.Writer, flags *pflag.FlagSet) {
	groups, short := flagGroups, !flags.Changed(helpAllFlag)
	if flags.Lookup(helpAllFlag) == nil {
		groups, short = []flagGroup{{title: "Flags"}}, false
	}
	for _, group := range groups {
		names := slices.Clone(group.flags)
		if group.title == runGroup || len(groups) == 1 {
			flags.VisitAll(func(f *pflag.Flag) {
				if !slices.ContainsFunc(groups, func(g flagGroup) bool { return slices.Contains(g.flags, f.Name) }) {
					names = append(names, f.Name)
				}
			})
		}
		var rows [][2]string
		for _, name := range names {
			f := flags.Lookup(name)
			if f == nil || f.Hidden {
				continue
			}
			if _, rare := f.Annotations[rareAnnotation]; !short || !rare && name != "help" {
				rows = append(rows, flagRow(f, short))
			}
		}
		writeSection(w, group.title+":", rows, 28)
	}
}

// flagRow returns the synopsis and the description of f. A short one has only the first line of its usage.
func flagRow(f *pflag.Flag, short bool) [2]string {
	value, usage := flagUsage(f)
	if short {
		usage, _, _ = strings.Cut(usage, "\n")
	}
	usage = strings.ReplaceAll(usage, "\n", "")
	synopsis := "--" + f.Name
	if f.Shorthand != "" {
		synopsis = "-" + f.Shorthand + ", " + synopsis
	}
	if f.NoOptDefVal == "" {
		synopsis += " " + value
	}
	if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
		usage += " (default " + f.DefValue + ")"
	}
	return [2]string{synopsis, usage}
}

// flagUsage returns the placeholder of f's value, such as LIST, and its description. A description
// that begins with the placeholder spells it out, so that the help does not repeat it.
func flagUsage(f *pflag.Flag) (placeholder, usage string) {
	placeholder, usage = pflag.UnquoteUsage(f)
	if rest, ok := strings.CutPrefix(usage, placeholder+" "); ok {
		words := map[string]string{"N": "number of", "DIR": "directory"}
		usage = cmp.Or(words[placeholder], strings.ToLower(placeholder)) + " " + rest
	}
	return placeholder, usage
}

// writeSection prints rows of a term and its description, which starts at the given column.
func writeSection(w io.Writer, title string, rows [][2]string, column int) {
	if len(rows) == 0 {
		return
	}
	fmt.Fprintf(w, "\n%s\n", title)
	indent := strings.Repeat(" ", column)
	for _, row := range rows {
		first := fmt.Sprintf("  %-*s  ", column-4, row[0])
		if len(first) > column {
			fmt.Fprintf(w, "  %s\n", row[0])
			first = indent
		}
		fmt.Fprintln(w, wrap(strings.Fields(row[1]), first, indent, ""))
	}
}

// wrapText reflows the paragraphs that have a line over helpWidth. Indented lines, as in
// lists and tables, are wrapped one by one.
func wrapText(text string) string {
	paragraphs := strings.Split(strings.TrimSpace(text), "\n\n")
	for i, paragraph := range paragraphs {
		lines := strings.Split(paragraph, "\n")
		if !slices.ContainsFunc(lines, tooWide) {
			continue
		}
		if !strings.Contains("\n"+paragraph, "\n ") {
			lines = []string{strings.Join(lines, " ")}
		}
		for j, line := range lines {
			if tooWide(line) {
				lines[j] = wrap(strings.Fields(line), indentOf(line), indentOf(line), "")
			}
		}
		paragraphs[i] = strings.Join(lines, "\n")
	}
	return strings.Join(paragraphs, "\n\n")
}

// wrapExamples continues long shell commands with a backslash, before a flag or a pipe.
func wrapExamples(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if tooWide(line) {
			parts := strings.NewReplacer(" -", "\n-", " | ", "\n| ").Replace(strings.TrimSpace(line))
			lines[i] = wrap(strings.Split(parts, "\n"), indentOf(line), indentOf(line)+"    ", ` \`)
		}
	}
	return strings.Join(lines, "\n")
}

// wrap joins words into lines of at most helpWidth. The first line starts with first and the
// others with indent; all but the last end with continuation.
func wrap(words []string, first, indent, continuation string) string {
	var b strings.Builder
	line := first
	for i, word := range words {
		switch {
		case i == 0:
			line += word
		case tooWide(line + " " + word + continuation):
			b.WriteString(line + continuation + "\n")
			line = indent + word
		default:
			line += " " + word
		}
	}
	return b.String() + line
}

// tooWide reports whether line exceeds helpWidth.
func tooWide(line string) bool { return utf8.RuneCountInString(line) > helpWidth }

func indentOf(line string) string { return line[:len(line)-len(strings.TrimLeft(line, " "))] }
