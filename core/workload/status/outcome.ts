/** Decides from a game workload's status how its rollout stands. */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import { isConfigChanging } from '../../config-maps/template.ts';
import { countDesired } from '../../kinds.ts';
import { isResumePending, NOT_OBSERVED, type RolloutOutcome } from '../../outcome/outcome.ts';
import { findWait, toSummary } from '../../outcome/waiting.ts';
import { countHeldReplicas } from '../../pods/held-ordinals.ts';
import { factsOf } from '../../reasons.ts';
import { resumeToken } from '../../rollout/command-text.ts';
import { toSteps } from '../../rollout/steps-hash.ts';
import { isSuspended } from '../../suspension.ts';

export function judgeGameWorkload(workload: GameWorkload): RolloutOutcome {
  const { metadata, spec, status = {} } = workload;
  // Conditions of an earlier generation describe the previous rollout.
  const current = status.conditions?.filter(({ observedGeneration }) => observedGeneration === metadata.generation);
  const stalled = current?.find(({ type, status: value }) => type === 'Stalled' && value === 'True');
  const condition = stalled ?? current?.find(({ type }) => type === 'Ready');
  if (condition === undefined || condition.reason === 'ConfigChanging' || isConfigChanging(workload))
    return NOT_OBSERVED;
  const { reason = '', message = '' } = condition;
  const { updatedReplicas: updated = 0, updatedReadyReplicas: updatedReady = 0 } = status;
  const held = countHeldReplicas(workload);
  const pods = { desired: Math.max(0, countDesired(workload) - held), updated, updatedReady };
  const isFromSpec = factsOf(reason).isFromSpec || (reason === 'PausedByUser' && spec.updateStrategy?.paused === true);
  const text = findWait(status.waiting, condition.type)?.summary ?? toSummary(message);
  const details = { reason, message: text, pods, isFromSpec };
  const token = resumeToken(status.updateRevision ?? '', status.currentStepIndex ?? 0);
  const isPausedByRollout = status.pauseConditions?.[0]?.reason === reason && !isFromSpec && stalled === undefined;
  if (isPausedByRollout && isResumePending(metadata, token, status.consumedResume)) return NOT_OBSERVED;
  if (stalled !== undefined) return { ...details, state: 'failed' };
  if (reason === 'ScaledToZero') return { ...details, state: 'paused' };
  if (condition.status === 'True' && updated + held === status.replicas) return { ...details, state: 'completed' };
  return { ...details, state: waitsForUser(workload, reason) ? 'paused' : 'progressing' };
}

function waitsForUser({ metadata, spec, status = {} }: GameWorkload, reason: string): boolean {
  // Annotations do not change the generation, so the status can lag behind them.
  if (reason === 'Suspended') return isSuspended(metadata);
  if (reason !== 'PausedByCanaryPauseStep') return reason === 'PausedByRelease' || factsOf(reason).needs === 'decision';
  return toSteps(spec)[status.currentStepIndex ?? 0]?.pause?.durationSeconds === undefined;
}
