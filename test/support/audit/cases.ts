/** Shared fixtures and a table-driven test helper for the audit checker. */
import { expect, test } from 'vitest';
import { type JudgeOptions, judge } from './checker.ts';
import { AuditStory } from './log-builder.ts';

export const FIVE = ['a', 'b', 'c', 'd', 'e'] as const;

/** Five ready r1 pods, older than every grace period. */
export function five(spec: Parameters<AuditStory['writeSpec']>[0] = {}): AuditStory {
  const log = new AuditStory().writeSpec({ replicas: 5, updateStrategy: { maxUnavailable: 1 }, ...spec });
  return log.createReady(FIVE).pass(60_000);
}

/** Returns each violation as `<invariant> <pod>`, in order. */
export function broken(log: AuditStory, options?: JudgeOptions): string[] {
  return judge(log.events, options).violations.map(({ promise: invariant, pod }) => `${invariant} ${pod}`);
}

interface Row {
  name: string;
  story: () => AuditStory;
  want: string[];
}

/** Defines one test per row, which expects exactly the violations in `want`. */
export function table(rows: readonly Row[]): void {
  test.each(rows)('$name', ({ story: log, want }) => {
    expect(broken(log())).toEqual(want);
  });
}

export const STEPS = {
  canary: { steps: [{ partition: 3 }, { pause: {} }, { partition: '25%' }, { pause: { duration: 5 } }] },
};

/** Five pods at the stable revision r1, with a rollout to r2 at the given step. */
export function canary(stepIndex: number): AuditStory {
  const strategy = { type: 'InplaceUpdate' as const, maxUnavailable: 5, ...STEPS };
  const status = { updateRevision: 'r2', currentRevision: 'r1', currentStepIndex: stepIndex };
  return five({ updateStrategy: strategy }).writeStatus(status).pass(60_000);
}

/** Writes the readiness-gate-off patch and the image patch for each pod. */
export function turn(log: AuditStory, names: readonly string[], revision = 'r2'): AuditStory {
  for (const name of names) log.setGate(name, 'False').setImage(name, 'game:2', revision);
  return log;
}
