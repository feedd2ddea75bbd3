/**
 * Reads what releases before 0.4.0 stored. Their statuses have no `waiting`, `commands` or `NeedsAttention`, and their
 * rollout views no `summary`. The controller replaces both after an upgrade, so these readers only bridge that moment.
 */
import type { Condition } from '../../crds/kubernetes.ts';
import type { RolloutView } from '../rollout/types.ts';
import { findCondition } from '../util/conditions.ts';
import type { WaitingStatus } from './waiting.ts';

/** The whole message stands in for a missing summary. */
export const readViewText = ({
  message,
  summary = message,
  cause = summary,
}: RolloutView): { summary: string; cause: string } => ({ summary, cause });

/** The condition that had the role of the verdict. Writing the verdict for the same cause must not notify anyone again. */
export const findOldVerdict = ({ conditions, waiting }: WaitingStatus): Condition | undefined =>
  waiting === undefined
    ? (findCondition(conditions, 'Stalled', 'True') ?? findCondition(conditions, 'Ready', 'False'))
    : undefined;
