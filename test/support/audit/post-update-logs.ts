/** Audit log fixtures in which a post-update hook is pending, running or failed. */

import { fivePods } from './cases.ts';
import type { AuditLogBuilder } from './log-builder.ts';

export const AFTER_UPDATE = 'post-inplace-step';
const STEPS = { canary: { steps: [{ partition: 4 }, { partition: 2 }, { partition: 0 }] } };
export const STRATEGY = { type: 'InplaceUpdate' as const, maxUnavailable: 5, ...STEPS };
export const HOOK = { hook: { templateName: 'join' } };
export const STATUS = { updateRevision: 'r2', currentRevision: 'r1', currentStepIndex: 2 };

/** Five r1 pods with a post-update hook and a rollout to r2. */
export const withPostUpdateHook = (overrides: object = {}): AuditLogBuilder =>
  fivePods({ updateStrategy: STRATEGY, postInplaceUpdateStrategy: HOOK, ...overrides })
    .writeStatus(STATUS)
    .advance(60_000);

/** Updates the pod to r2 and restarts its container. `attempt` identifies its pending hook. */
export function updatePod(log: AuditLogBuilder, name: string): { log: AuditLogBuilder; attempt: string } {
  const attempt = log.closeGate(name, 'r2').versionOf(name);
  log.update(name, 'r2').report(name, true, `${name}-2`).setGate(name, 'True').report(name, true, `${name}-2`);
  return { log, attempt };
}

/** Updates the pod and starts its hook. If `phase` is given, the hook finishes with it. */
export function updateAndRunHook(
  log: AuditLogBuilder,
  name: string,
  phase?: string,
): { log: AuditLogBuilder; attempt: string } {
  const { attempt } = updatePod(log, name);
  log.startHook(name, { type: AFTER_UPDATE, attempt });
  if (phase !== undefined) log.finishHook(name, { type: AFTER_UPDATE, attempt, phase });
  return { log, attempt };
}

export const withFailedHook = (log = withPostUpdateHook()) => updateAndRunHook(log, 'a', 'Failed');
/** Starts updating pod `b` 30 s later. */
export const updateNextPod = (log: AuditLogBuilder) => log.advance(30_000).closeGate('b', 'r2');
