version: 2
updates:
  - package-ecosystem: gomod
    directory: /
    schedule:
      interval: weekly
    groups: # modules that must have matching versions
      kubernetes:
        patterns: ["k8s.io/*", "sigs.k8s.io/*"]
    ignore:
      # storebench links to its unexported code: see "Upgrading nats-server" in CONTRIBUTING.md.
      - dependency-name: github.com/nats-io/nats-server/v2
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
