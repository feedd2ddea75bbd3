/** Who has asked for a stop, and why. Whoever may patch the object can write this, so only its Command proves the name. */
import { STOP_REQUEST_ANNOTATION } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { parseObject } from '../util/plain-json.ts';

const CAUSES = ['Restart', 'Restore', 'GameServerDeletion'] as const;

export interface StopRequester {
  cause: (typeof CAUSES)[number];
  user?: string;
  reason?: string;
  /** The name of the Command. */
  command?: string;
  /** True if this user has asked for the force, and not somebody who came later. */
  force?: boolean;
  /** The request is for all servers of a guard, which take turns. */
  takesTurns?: boolean;
}

/** `subject` is a pod's UID, or the time in a workload's template. So a copy or an old request names nobody. */
export const recordRequester = (subject: string | undefined, requester: StopRequester): Record<string, string> => ({
  [STOP_REQUEST_ANNOTATION]: JSON.stringify({ subject, ...requester }),
});

const toText = (value: unknown, maxLength: number): string | undefined =>
  typeof value === 'string' && value !== '' ? value.slice(0, maxLength).toWellFormed() : undefined;

export function findRequester({ metadata }: KubernetesObject, subject = metadata.uid): StopRequester | undefined {
  const stored = parseObject(metadata.annotations?.[STOP_REQUEST_ANNOTATION]);
  const cause = CAUSES.find((each) => each === stored?.cause);
  if (cause === undefined || stored?.subject !== subject) return undefined;
  const { user, reason, command, force } = stored ?? {};
  return {
    cause,
    user: toText(user, 512),
    reason: toText(reason, 1024),
    command: toText(command, 253),
    force: force === true || undefined,
  };
}

/** The name of its Command, whatever its subject. */
export const lastRequestOf = ({ metadata }: KubernetesObject): unknown =>
  parseObject(metadata.annotations?.[STOP_REQUEST_ANNOTATION])?.command;

export const takesTurns = ({ metadata }: KubernetesObject): boolean =>
  parseObject(metadata.annotations?.[STOP_REQUEST_ANNOTATION])?.takesTurns === true;
