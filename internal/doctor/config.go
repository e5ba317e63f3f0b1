package doctor

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/diagnosis"
	"storebench/internal/doctor/machine"
	"storebench/internal/input"
	"storebench/internal/nats/config"
	"storebench/internal/worker"
)

// MaxConfigMapSize is the largest accepted ConfigMap, in bytes. It is twice the Kubernetes limit, because
// kubectl apply keeps a copy of the data in an annotation.
const MaxConfigMapSize = 2 << 20

// configMap is a ConfigMap, or a list of them.
type configMap struct {
	Data  map[string]string
	Items []configMap
}

func (c *collector) readConfigs(ctx context.Context, e *Evidence) error {
	for _, name := range c.configs {
		conf, err := readConfig(ctx, name)
		if errors.Is(err, worker.ErrTimeout) {
			e.Gaps = append(e.Gaps, c.gap(diagnosis.Config, name, err, true))
			continue
		} else if err != nil {
			return err
		}
		e.Configs = append(e.Configs, machine.AnalyzeConfig(name, conf))
	}
	return nil
}

var yamlErrorLine = regexp.MustCompile(`\bline \d+: `)

// readConfig reads a nats.conf, or the one in a ConfigMap.
func readConfig(ctx context.Context, name string) (config.Config, error) {
	if filepath.Ext(name) == ".conf" {
		return worker.CallOnFile(ctx, name, readConfigHandler, config.Read)
	}
	in, err := input.Open(ctx, name, "ConfigMap")
	if err != nil {
		return config.Config{}, err
	}
	defer in.Close()
	text, err := io.ReadAll(io.LimitReader(in, MaxConfigMapSize+1))
	if err != nil {
		return config.Config{}, err
	}
	if len(text) > MaxConfigMapSize {
		return config.Config{}, cmderr.Usagef("%s is larger than a ConfigMap: specify only the one with nats.conf", name)
	}
	var m configMap
	if err := yaml.Unmarshal(text, &m); err != nil { // the error may quote a secret
		return config.Config{}, cmderr.Usagef("%s: %snot a ConfigMap as printed by kubectl get configmap NAME -o yaml", name, yamlErrorLine.FindString(err.Error()))
	}
	found := slices.DeleteFunc(append(m.Items, m), func(m configMap) bool { return m.Data["nats.conf"] == "" })
	if len(found) != 1 {
		return config.Config{}, cmderr.Usagef("%s has %d ConfigMaps with a nats.conf; specify one: kubectl get configmap NAME -o yaml", name, len(found))
	}
	conf, err := config.Source{LookupEnv: os.LookupEnv, Files: found[0].Data, MaxBytes: MaxConfigMapSize}.Read("nats.conf")
	if err != nil {
		return config.Config{}, cmderr.Usagef("%s: %w", name, err)
	}
	return conf, nil
}
