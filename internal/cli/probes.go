package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/page"
	"storebench/probes"
)

func newProbes() *cobra.Command {
	cmd := newParent("probes", "List the probes, or show their metrics and parameters",
		&cobra.Command{
			Use: "list", Short: "List the probes", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return listProbes(cmd.OutOrStdout()) },
		},
		&cobra.Command{
			Use: "show PROBE", Short: "Show a probe's metrics and parameters", Args: cobra.ExactArgs(1),
			Example: "  storebench probes show workload\n  storebench probes show WriteFullState",
			RunE: func(cmd *cobra.Command, args []string) error {
				p, err := probes.New(probes.Resolve(args[0]))
				if err != nil {
					return asUsage(err)
				}
				return showProbe(cmd.OutOrStdout(), p)
			},
		},
	)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return listProbes(cmd.OutOrStdout()) }
	return cmd
}

func listProbes(w io.Writer) error {
	for _, name := range probes.Names() {
		p, err := probes.New(name)
		if err != nil {
			return err
		}
		if _, err := fmt.Fprintf(w, "%-14s  %s\n", name, p.Info().Summary); err != nil {
			return err
		}
	}
	return nil
}

func showProbe(w io.Writer, p probes.Probe) error {
	info := p.Info()
	metrics := page.Part{Title: "Metrics (a threshold without a metric uses the first)", Columns: []string{"metric", "unit", "description"}}
	for _, m := range info.Metrics {
		metrics.Rows = append(metrics.Rows, []string{m.Name, string(m.Unit), m.Help})
	}
	parameters := page.Part{Title: "Parameters (--set " + info.Name + ".PARAMETER=VALUE)", Columns: []string{"parameter", "default", "description"}}
	for _, parameter := range probes.Parameters(p) {
		unexplained := slices.ContainsFunc(parameter.Choices, func(choice string) bool { return !strings.Contains(parameter.Help, choice+": ") })
		help := parameter.Help
		if unexplained {
			help += ": " + strings.Join(parameter.Choices, ", ")
		}
		parameters.Rows = append(parameters.Rows, []string{parameter.Name, parameter.Value, help})
	}
	lines := page.Lines{{Name: "probe", Value: info.Name + ": " + info.Summary}, {Name: "why", Value: info.Why}}
	return page.Page{Lines: lines, Parts: []page.Part{metrics, parameters}}.Text(w)
}
