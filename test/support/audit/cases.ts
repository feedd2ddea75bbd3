/** Shared fixtures and a table-driven test helper for the audit checker. */
import { expect, test } from 'vitest';
import { type AuditOptions, checkAuditEvents } from './checker.ts';
import { AuditLogBuilder } from './log-builder.ts';

export const POD_NAMES = ['a', 'b', 'c', 'd', 'e'] as const;

/** Five ready r1 pods, older than every grace period. */
export function fivePods(spec: Parameters<AuditLogBuilder['writeSpec']>[0] = {}): AuditLogBuilder {
  const log = new AuditLogBuilder().writeSpec({ replicas: 5, updateStrategy: { maxUnavailable: 1 }, ...spec });
  return log.createReady(POD_NAMES).advance(60_000);
}

/** Returns each violation as `<invariant> <pod>`, in order. */
export function listViolations(log: AuditLogBuilder, options?: AuditOptions): string[] {
  return checkAuditEvents(log.events, options).violations.map(({ invariant, pod }) => `${invariant} ${pod}`);
}

interface Row {
  name: string;
  log: () => AuditLogBuilder;
  want: string[];
}

/** Defines one test per row, which expects exactly the violations in `want`. */
export function testCases(rows: readonly Row[]): void {
  test.each(rows)('$name', ({ log, want }) => {
    expect(listViolations(log())).toEqual(want);
  });
}

export const STEPS = {
  canary: { steps: [{ partition: 3 }, { pause: {} }, { partition: '25%' }, { pause: { duration: 5 } }] },
};

/** Five pods at the stable revision r1, with a rollout to r2 at the given step. */
export function canary(stepIndex: number): AuditLogBuilder {
  const strategy = { type: 'InplaceUpdate' as const, maxUnavailable: 5, ...STEPS };
  const status = { updateRevision: 'r2', currentRevision: 'r1', currentStepIndex: stepIndex };
  return fivePods({ updateStrategy: strategy }).writeStatus(status).advance(60_000);
}

/** Writes the readiness-gate-off patch and the image patch for each pod. */
export function updateInPlace(log: AuditLogBuilder, names: readonly string[], revision = 'r2'): AuditLogBuilder {
  for (const name of names) log.setGate(name, 'False').setImage(name, 'game:2', revision);
  return log;
}
