/**
 * The annotation in which `holdfast rollback` and the dashboard leave their user and reason. Whoever may edit the
 * workload can write it, so the name is never verified.
 */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { describeCommand, toSentCommand } from '../audit/sender.ts';
import { parseObject } from '../util/plain-json.ts';
import type { CommandInput } from './types.ts';

export const ROLLBACK_REQUEST_ANNOTATION = 'holdfast.dev/rollback';

/** The request's entry in the step log. */
export const ROLLBACK_ENTRY = 'rollback request';

export type RollbackRequest = Pick<CommandInput, 'by' | 'reason'>;

/** `number` is the one that the revision is about to get. Any later edit of the template leads to a higher one. */
export interface RollbackTarget {
  uid: string | undefined;
  revision: string;
  number: number;
}

/** The annotation outlasts its rollback, so it counts only for the same target. */
export function readRollbackRequest(
  { metadata }: KubernetesObject,
  target: RollbackTarget,
): RollbackRequest | undefined {
  const stored = parseObject(metadata.annotations?.[ROLLBACK_REQUEST_ANNOTATION]);
  if (stored?.revision !== target.revision || stored.uid !== target.uid) return undefined;
  const { by, reason } = toSentCommand('rollback', stored);
  return target.number <= Number(stored.number) ? { by, reason } : undefined;
}

export const describeRollbackRequest = (request: RollbackRequest): string =>
  describeCommand(toSentCommand('rollback', request), 'no');
