/**
 * Tells which runs a release before 0.9.0 began. This code can neither replay such a run nor read the state that it
 * carries through continue-as-new, so it refuses the run's tasks, and workers/upgrade/old-runs.ts replaces it.
 */

/** Part of the memo of each run that a dispatcher or a workload starts. Continue-as-new passes it on. */
export const FORMAT_MEMO = { holdfastFormat: 9 };

/**
 * The workflows that keep their state in an object's status. The others, which send one message or create due backups,
 * have produced the same commands in every release.
 */
export const REBUILT_TYPES: readonly string[] = [
  'workload',
  'rollout',
  'hookRun',
  'prewarm',
  'deployment',
  'release',
  'computeNode',
  'computeNodeBackup',
  'computeBackupRepository',
];

export const hasFormat = (memo: Record<string, unknown> | undefined): boolean => memo?.holdfastFormat !== undefined;

export const isOldRun = (type: string, memo: Record<string, unknown> | undefined): boolean =>
  REBUILT_TYPES.includes(type) && !hasFormat(memo);

/** Completes a sentence about the workflow. */
export const OLD_RUN_CAUSE = 'was started by a release before 0.9.0';
