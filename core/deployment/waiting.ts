/** A Deployment's status has no room for `waiting` and `commands`, so they are derived from its conditions and record. */

import type { Deployment } from '../../crds/deployment.ts';
import type { StatusCommands, StatusWait } from '../../crds/waiting.ts';
import { offerRolloutCommands, suggestRolloutVerbs } from '../outcome/commands.ts';
import { parseSummary, readViewText } from '../outcome/legacy.ts';
import { listWaits } from '../outcome/waiting.ts';
import { formatStatusMessage } from '../util/status-message.ts';
import { conditionsOf } from './conditions.ts';
import { isPausedByUser } from './forms.ts';
import { isCompleted, readRecord } from './rollout-record.ts';
import { NOTHING_TO_RETURN_TO } from './rollout-status.ts';

export function readDeploymentWaiting(deployment: Deployment): { waiting: StatusWait[]; commands?: StatusCommands } {
  const conditions = conditionsOf(deployment);
  const record = readRecord(deployment);
  const view = record?.last?.view;
  const texts = [NOTHING_TO_RETURN_TO, ...(view?.message ? [{ ...view, ...readViewText(view) }] : [])];
  const waiting = listWaits(conditions, ({ reason, message = '' }) => ({
    // Any other message has no hint, or is one write behind the record.
    summary: texts.find((text) => formatStatusMessage(text.message) === message)?.summary ?? parseSummary(message),
    verbs: suggestRolloutVerbs(reason, { isPausedInSpec: isPausedByUser(deployment) }),
  }));
  const open =
    record && !isCompleted(record)
      ? { revision: record.to, step: view?.stepCount ? view.stepIndex : undefined }
      : undefined;
  return { waiting, commands: offerRolloutCommands(conditions, open) };
}
