/** The `*.full.test.ts` files that every release gate runs. Each of the others runs in every third gate. */

/** A feature's main path that `npm test` does not run on real servers. Where a file samples its variants, the gate runs a third. */
const MAIN_PATHS = [
  'chaos/sweep',
  'e2e/cloud-init',
  'e2e/old-kubelets',
  'e2e/production',
  'e2e/upgrade',
  'e2e/vm/migration/faults',
  'integration/argocd/claims',
  'integration/bcs-migration/migration',
  'integration/cli/audit',
  'integration/cli/change-causes.shared',
  'integration/compute-node/audit',
  'integration/compute-node/clusters',
  'integration/compute-node/drain',
  'integration/compute-node/recover',
  'integration/compute-node/restore-in-place',
  'integration/compute-node/schedule',
  'integration/crds/delete-protection',
  'integration/dashboard/claims.shared',
  'integration/dashboard/on-call.shared',
  'integration/dashboard/stale',
  'integration/demo/demo',
  'integration/examples/first-canary.shared',
  'integration/flux/flux',
  'integration/install/kubernetes-versions',
  'integration/install/npm-package',
  'integration/install/temporal-cloud',
  'integration/notifier/context.shared',
  'integration/other-tools/autoscaler.shared',
  'integration/release/vms',
  'integration/restore/cluster',
  'integration/restore/database',
  'integration/upgrade/game-workloads',
  'integration/upgrade/handover',
  'integration/upgrade/kept-disks',
  'integration/upgrade/vms',
  'integration/workers/failover',
];

/** Each has the only test on real servers of a bug that was fixed. If a cheaper test can show the bug, write that instead. */
const PAST_BUGS = [
  'chaos/refused-writes',
  'chaos/silent-replica',
  'chaos/worker-connection',
  'e2e/helm',
  'e2e/lost-certificates',
  'integration/admission/template-apply',
  'integration/claims/buffer.shared',
  'integration/hooks/long-history',
  'integration/monitoring/alerts',
  'integration/release/bad-day.shared',
  'integration/release/bound-commands.shared',
  'integration/release/left-out.shared',
  'integration/upgrade/downgrade',
  'integration/vm-install/deletion',
  'integration/workers/slow-replay',
];

export const IN_EVERY_GATE: readonly string[] = [...MAIN_PATHS, ...PAST_BUGS].map(
  (name) => `test/${name}.full.test.ts`,
);
