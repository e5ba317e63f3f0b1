version: "2"

run:
  build-tags: [e2e]

linters:
  default: none
  enable: [depguard, errcheck, forbidigo, gocritic, govet, ineffassign, staticcheck, unused]
  settings:
    errcheck:
      exclude-functions:
        # Help, progress and status lines have nowhere to report a failed write. A report checks its one write.
        - fmt.Fprint(io.Writer)
        - fmt.Fprintf(io.Writer)
        - fmt.Fprintln(io.Writer)
        # A printer is a strings.Builder.
        - fmt.Fprintf(*storebench/internal/report/page.printer)
        - fmt.Fprintln(*storebench/internal/report/page.printer)
        # Release closes the handles of a directory.
        - (*storebench/internal/sys/volume.Scratch).Release
    gocritic:
      disable-all: true
      enabled-checks: [ruleguard]
      settings:
        ruleguard:
          rules: ${base-path}/internal/testutil/lint/rules.go
          failOn: all
    staticcheck:
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1022, -QF*]
    # The layers of docs/architecture.md. In lax mode an allowed prefix overrides a
    # shorter denied one.
    depguard:
      rules:
        unsafe:
          files: [$all, "!**/internal/nats/natsfs/*.go"]
          deny:
            - { pkg: unsafe, desc: only natsfs may use unsafe and go:linkname }
        test-support:
          files: [$all, "!$test", "!**/internal/{testutil,lab}/**"]
          deny:
            - { pkg: storebench/internal/testutil, desc: test support must stay out of the binary }
        public:
          files: ["**/internal/**"]
          deny:
            - { pkg: storebench/probes, desc: the public packages are above the internal ones }
            - { pkg: storebench/profiles$, desc: the public packages are above the internal ones }
            - { pkg: storebench/results, desc: the public packages are above the internal ones }
        cli:
          files: [$all, "!**/cmd/storebench/*.go"]
          deny:
            - { pkg: storebench/internal/cli, desc: only main imports the command line }
        # The core (check, bench and plan) and the shared packages import no add-on. In internal/cli, only the files
        # that register or serve them do.
        add-ons:
          files:
            - $all
            - "!$test"
            - "!**/internal/{doctor,k8s,powercut,faultfs}/**"
            - "!**/internal/{testutil,lab}/**"
            - "!**/internal/cli/{clean,main,pod_check,root}.go"
          deny:
            - { pkg: storebench/internal/doctor, desc: the core does not depend on add-ons }
            - { pkg: storebench/internal/k8s, desc: the core does not depend on add-ons }
            - { pkg: storebench/internal/powercut, desc: the core does not depend on add-ons }
            - { pkg: storebench/internal/faultfs, desc: the core does not depend on add-ons }
        text:
          list-mode: lax
          files: ["**/internal/text/**", "!$test"]
          allow: [storebench/internal/text]
          deny:
            - { pkg: storebench, desc: internal/text is the lowest level }
        upstream:
          files: ["**/internal/upstream/*.go", "!$test"]
          deny:
            - { pkg: storebench, desc: every level uses internal/upstream }
            - { pkg: github.com/nats-io, desc: reading a result file must not link nats-server }
        page:
          list-mode: lax
          files: ["**/internal/report/page/*.go", "!$test"]
          allow: [storebench/internal/text]
          deny:
            - { pkg: storebench, desc: "a format only lays out a report, and knows nothing of runs or their evaluation" }
        below-reports:
          files: ["**/internal/{engine,discover}/**", "!$test"]
          deny:
            - { pkg: storebench/internal/report, desc: reports are above the engine }
        sys:
          list-mode: lax
          files: ["**/internal/sys/**", "!$test"]
          allow: [storebench/internal/sys, storebench/internal/upstream, storebench/internal/results/system, storebench/internal/results/measure]
          deny:
            - { pkg: storebench, desc: internal/sys depends only on the data types that it fills }
        nats:
          list-mode: lax
          files: ["**/internal/nats/**", "!$test"]
          allow: [storebench/internal/nats, storebench/internal/upstream, storebench/internal/sys, storebench/internal/text, storebench/internal/results/system, storebench/internal/profiles/workload]
          deny:
            - { pkg: storebench, desc: "internal/nats depends only on internal/sys, internal/text, internal/upstream and the workload" }
        profiles:
          list-mode: lax
          files: ["**/internal/profiles/**", "!$test"]
          allow: [storebench/internal/profiles, storebench/profiles/builtin, storebench/internal/text, storebench/internal/upstream]
          deny:
            - { pkg: storebench, desc: profiles are data }
        probes:
          list-mode: lax
          files: ["**/internal/probes/**", "!$test"]
          allow:
            - storebench/internal/probes
            - storebench/internal/profiles/workload
            - storebench/internal/results/measure
            - storebench/internal/results/system
            - storebench/internal/profiles/metrics
            - storebench/internal/nats
            - storebench/internal/sys
            - storebench/internal/text/units
            - storebench/internal/upstream
          deny:
            - { pkg: storebench, desc: "probes know nothing of profiles, thresholds or the runner" }
        runner:
          files: ["**/internal/engine/runner/*.go", "!$test"]
          deny:
            - { pkg: storebench/internal/profiles, desc: the runner does not know what a run is for }
            - { pkg: storebench/internal/results/evaluate, desc: the runner does not know what a run is for }
            - { pkg: storebench/internal/results/compare, desc: the runner does not know what a run is for }
        ssh:
          list-mode: lax
          files: ["**/internal/engine/ssh/*.go", "!$test"]
          allow: [storebench/internal/engine/worker, storebench/internal/sys/reexec, storebench/internal/text]
          deny:
            - { pkg: storebench, desc: "ssh starts a program on a host, and knows nothing of runs" }
        results:
          list-mode: lax
          files: ["**/internal/results/**", "!$test"]
          allow:
            - storebench/internal/results
            - storebench/internal/profiles
            - storebench/internal/text
            - storebench/internal/upstream
          deny:
            - { pkg: storebench, desc: evaluation needs only the result file }
            - { pkg: github.com/nats-io, desc: reading a result file must not link nats-server }
        export:
          list-mode: lax
          files: ["**/internal/report/export/*.go", "!$test"]
          allow: [storebench/internal/text/escape]
          deny:
            - { pkg: storebench, desc: the writers of exports know nothing of runs }
        system:
          files: ["**/internal/results/system/*.go", "!$test"]
          deny:
            - { pkg: storebench, desc: results/system is plain data }
    forbidigo:
      analyze-types: true
      forbid:
        # A report asks results/capacity for a finished answer, such as an Outlook, a Fix or a Headroom.
        - pattern: '^(capacity\.(Assess|Require|NewRecommendation|NewServerLoss|VolumeSize|WarmupThroughput)|workload\.Workload\.(At|Replacement|MemoryNeed))$'
          msg: reports size nothing
        - { pattern: '^(os|syscall)\.Exit$', msg: only main exits }
        - { pattern: '^(panic|log\.(Fatal|Panic).*)$', msg: return an error }
        - { pattern: '^(fmt\.Print.*|print|println)$', msg: write to an io.Writer }
  exclusions:
    rules:
      - { linters: [forbidigo], text: reports size nothing, path-except: '^internal/report/' }
      - { linters: [forbidigo], path: '_test\.go$|^cmd/|^internal/(cli|testutil|lab)/' }
      # A deferred Close is only for connections, directories and files that the function does not write.
      - { linters: [errcheck], source: '^\s*defer \S+\.Close\(' }
      - { linters: [errcheck], path: '_test\.go$|^internal/testutil/', text: '(\.Close|fmt\.Fprint\w*)`' }

formatters:
  enable: [gofmt]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
