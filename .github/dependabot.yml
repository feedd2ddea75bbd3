# The Go modules only build test servers, and their versions are tied to tools/devstack/binaries.ts. Update them by hand.
version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /tools/site]
    schedule:
      interval: weekly
    groups:
      # The packages of the Temporal SDK must all have the same version.
      temporal:
        patterns: ["@temporalio/*"]
      others:
        exclude-patterns: ["@temporalio/*"]
        update-types: [minor, patch]
  - package-ecosystem: docker-compose
    directory: /
    schedule:
      interval: monthly
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
