# Development tasks. CONTRIBUTING.md describes the test tiers.

# Pinned tools, built on first use. Override a variable to use an installed binary.
GOLANGCI_LINT ?= go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.12.2
ACTIONLINT ?= go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
CRANE ?= go run github.com/google/go-containerregistry/cmd/crane@v0.22.1
GOVULNCHECK ?= go run golang.org/x/vuln/cmd/govulncheck@v1.10.0
GORELEASER ?= go run github.com/goreleaser/goreleaser/v2@v2.11.2

# End-to-end tests are selected by name, so that their packages' unit tests do not run again.
E2E_FILES = $(shell grep -rl --include='*_test.go' '^//go:build e2e' .)
# SHARD=2/3 selects every third package, from the second on.
SHARD ?= 1/1
E2E_PACKAGES = $(shell printf '%s\n' $(sort $(dir $(E2E_FILES))) | sed -n '$(subst /,~,$(SHARD))p')
E2E_TESTS = $(shell grep -ho '^func Test[A-Za-z0-9_]*' $(E2E_FILES) | cut -c6- | sort -u | paste -s -d '|' -)

# Packages that share memory between goroutines.
RACE_PACKAGES = ./internal/probes/... ./internal/results/measure ./internal/sys/sampling ./internal/nats/jsload ./internal/nats/natsfs \
	$(addprefix ./internal/engine/,input runner running worker)

.PHONY: build fork test race e2e bench lint vuln validate pictures module release image push

build:
	go build -o storebench ./cmd/storebench

# Builds ./storebench-fork on a checkout of nats-server. Example: make fork NATS=../nats-server
fork:
	@bash .ci/fork '$(NATS)'

test:
	go test ./...

# By default the race detector sleeps for a second whenever a process exits, and the tests start many workers.
race:
	CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 go test -race $(RACE_PACKAGES)

# Needs Linux and root. Packages run one at a time.
e2e:
	@go test -tags e2e -p 1 -count 1 -timeout 20m -run '^($(E2E_TESTS))$$' $(E2E_PACKAGES)

# Runs the Go benchmarks. That of doctor fails if its time is not linear.
bench:
	go test -p 1 -run '^$$' -bench . $(sort $(dir $(shell grep -rl --include='*_test.go' '^func Benchmark' .)))

# The cache is per checkout: a shared one returns findings under another checkout's
# paths, which the exclusions in .golangci.yml do not match.
lint:
	go mod tidy -diff
	GOLANGCI_LINT_CACHE='$(CURDIR)/.cache/golangci-lint' $(GOLANGCI_LINT) run
	$(ACTIONLINT) .github/workflows/*.yaml deploy/github-actions.yaml

# Reports known vulnerabilities in the code that the binary calls. Needs the network.
vuln:
	$(GOVULNCHECK) ./cmd/storebench

# Sets the module path, which go install needs. Example: make module MODULE=github.com/acme/storebench
module:
	@test -n '$(MODULE)' || { echo 'usage: make module MODULE=github.com/OWNER/storebench' >&2; exit 2; }
	@set -e; old=$$(go list -m); go mod edit -module '$(MODULE)'; \
	git ls-files -z '*.go' .golangci.yml | OLD=$$old NEW='$(MODULE)' xargs -0 perl -pi -e \
		's{(?<![\w./-])\Q$$ENV{OLD}\E(?=/(?:cmd|internal|probes|profiles|results)\b)|(?<=pkg: )\Q$$ENV{OLD}\E(?=,)}{$$ENV{NEW}}g'
	git ls-files -z '*.go' | xargs -0 gofmt -w

# Runs one experiment, such as: make validate ARGS='fio --runs 10'. Without ARGS it lists them.
validate:
	go run ./internal/lab $(ARGS)

# Takes the screenshots of the HTML samples. Chromium's sandbox does not run as root.
SCREENSHOT = chromium --headless --no-sandbox --hide-scrollbars
pictures:
	$(SCREENSHOT) --window-size=1100,1138 --screenshot=docs/samples/check.png docs/samples/check.html
	$(SCREENSHOT) --window-size=1100,1250 --screenshot=docs/samples/capacity.png docs/samples/capacity.html
	mkdir -p dist
	go run ./cmd/storebench report -q docs/samples/rehearsal.json.zst -o dist/rehearsal.html
	echo '<style>header, section:not(:nth-of-type(4)) { display: none }</style>' >>dist/rehearsal.html
	$(SCREENSHOT) --window-size=1100,1160 --screenshot=docs/samples/rehearsal.png dist/rehearsal.html

# Builds the release archives into dist/ without publishing them.
release:
	$(GORELEASER) release --snapshot --clean

# The container image, which deploy/image defines. Example: make image IMAGE=storebench:1.0 ARCH=arm64
IMAGE ?= storebench:dev
ARCH ?= $(shell go env GOARCH)
IMAGE_FILE = dist/storebench_image_$(ARCH).tar

# Writes a file for docker load or podman load. The build flags are those of .goreleaser.yaml.
image: licenses
	CGO_ENABLED=0 GOOS=linux GOARCH=$(ARCH) go build -trimpath -buildvcs=true -ldflags '-s -w' -o dist/image_$(ARCH)/storebench ./cmd/storebench
	go run ./deploy/image $(IMAGE) dist/image_$(ARCH)/storebench LICENSE THIRD_PARTY_LICENSES >$(IMAGE_FILE)

# Pushes IMAGE with the credentials of docker login, podman login or crane auth login.
push: image
	$(CRANE) push $(IMAGE_FILE) $(IMAGE)

# Collects the licenses of everything in a release binary: Go, the modules and the embedded uPlot.
# It fails if one of them has no license file.
.PHONY: licenses
licenses:
	@set -e; modules=$$(for os in linux darwin windows; do \
		GOOS=$$os go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}} {{.Dir}}{{end}}{{end}}' ./cmd/storebench || exit; \
	done); \
	printf '%s\n' "Go $$(go env GOROOT)" "uPlot internal/report/page/assets/uplot" "$$modules" | sort -u | while read -r name dir; do \
		printf '\n==== %s ====\n\n' "$$name"; \
		find "$$dir/" -maxdepth 1 -type f | grep -iE '/(licen[cs]e|copying|notice)[^/]*$$' | sort | tr '\n' '\0' | xargs -0 cat | grep '' || \
			{ echo "$$name has no license file" >&2; exit 1; }; \
	done >THIRD_PARTY_LICENSES
