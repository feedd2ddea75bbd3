/** A Deployment's status has no room for `waiting` and `commands`, so they are derived from its conditions and record. */

import type { Deployment } from '../../crds/deployment.ts';
import type { Condition } from '../../crds/kubernetes.ts';
import type { StatusCommands, StatusWait } from '../../crds/waiting.ts';
import { offerRolloutCommands, suggestRolloutVerbs } from '../outcome/commands.ts';
import { readViewText } from '../outcome/old-formats.ts';
import { listWaits } from '../outcome/waiting.ts';
import { isPausedByRelease } from '../rollout/release-gate.ts';
import { conditionsOf } from './conditions.ts';
import { isPausedByUser } from './forms.ts';
import { isPausedForm } from './old-formats.ts';
import { isCompleted, type RolloutRecord, readRecord } from './rollout-record.ts';
import { NOTHING_TO_RETURN_TO } from './rollout-status.ts';

export function readDeploymentWaiting(deployment: Deployment): { waiting: StatusWait[]; commands?: StatusCommands } {
  const conditions = conditionsOf(deployment);
  const record = readRecord(deployment);
  const view = record?.last?.view;
  const waiting = listWaits(conditions, (condition) => ({
    summary: findSummary(condition, record),
    verbs: suggestRolloutVerbs(condition.reason, { isPausedInSpec: isPausedByUser(deployment) }),
  }));
  const open =
    record && !isCompleted(record)
      ? { revision: record.to, step: view?.stepCount ? view.stepIndex : undefined }
      : undefined;
  return { waiting, commands: isPausedForm(deployment) ? undefined : offerRolloutCommands(conditions, open) };
}

/**
 * Only a condition that reports the rollout's pause or abort has a hint in its message. It can be one write behind the
 * record, so the reason identifies it.
 */
function findSummary({ reason }: Condition, record: RolloutRecord | undefined): string | undefined {
  if (reason === 'RolloutAborted' && record?.lacksStable) return NOTHING_TO_RETURN_TO;
  const view = record?.last?.view;
  if (view === undefined) return undefined;
  const isAboutView =
    reason === view.pause?.reason ||
    (reason === 'HookFailed' && view.pause?.reason === 'PausedByStepBasedHook') ||
    (reason === 'PausedByRelease' && isPausedByRelease(view)) ||
    (reason === 'RolloutAborted' && view.phase === 'Aborted');
  return isAboutView ? readViewText(view).summary : undefined;
}
