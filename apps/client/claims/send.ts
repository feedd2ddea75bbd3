/** Sends one change of a pod's claims, and finds out what has become of the pod. */
import { buildChangePatch, type ClaimChange } from '../../../core/claims/matches.ts';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { managedKeysOf } from '../../../core/pods/autoscaler-annotations.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError, isOutcomeUnknown } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { omitManagedFields } from '../../../kubernetes/managed-fields.ts';
import type { PatchBody } from '../../../kubernetes/patches.ts';
import { pods as podType } from '../../../kubernetes/resource-types.ts';

export interface SendPorts {
  client: Pick<KubernetesClient, 'get' | 'patch'>;
  nowMs(): number;
  sleep(ms: number): Promise<void>;
  onConflict?(): void;
}

/** The pod as it is once no copy of the patch can apply any more. */
export interface Sent {
  /** Undefined if it is gone. */
  after: Pod | undefined;
  /** If false, only `after` tells whether the change was made. */
  isConfirmed: boolean;
}

/** The patch may have been applied, or may still be. */
export class OutcomeUnknownError extends UserFacingError {}

const MAX_SENDS = 4;
const RESEND_DELAY_MS = 250;

/** The request was not applied, and another pod might accept it. */
export const isRefusal = (error: unknown): boolean => isApiError(error, 'forbidden', 'invalid', 'badRequest');

/** A consistent read. Undefined if that pod is gone, even if another has its name. */
export async function readPod(
  client: Pick<KubernetesClient, 'get'>,
  { namespace, name, uid }: Pick<Pod['metadata'], 'namespace' | 'name' | 'uid'>,
): Promise<Pod | undefined> {
  const pod = await findObject(client, podType, { namespace, name });
  return pod?.metadata.uid === uid ? pod : undefined;
}

export async function sendChange(ports: SendPorts, pod: Pod, change: ClaimChange): Promise<Sent> {
  const send = (autoscalerKeys?: string[]): Promise<Sent> =>
    patchUntilAnswered(ports, pod, buildChangePatch(pod, change, ports.nowMs(), autoscalerKeys));
  try {
    return await send();
  } catch (error) {
    if (change.claims.length === 0 || managedKeysOf(pod).length === 0 || !isRefusal(error)) throw error;
    // A cluster's own policy may refuse the annotations for autoscalers. The claim matters more.
    return await send([]);
  }
}

/**
 * A patch whose response was lost may still be applied later, so a read proves nothing. The same patch is sent until it
 * has a result: after a conflict, its precondition can never hold again.
 */
async function patchUntilAnswered(ports: SendPorts, pod: Pod, body: object): Promise<Sent> {
  const { namespace, name } = pod.metadata;
  let mayHaveApplied = false;
  for (let sends = 1; ; sends += 1) {
    try {
      const after = await ports.client.patch(
        podType,
        { namespace, name },
        { kind: 'merge', body: body as PatchBody },
        { trimBody: omitManagedFields },
      );
      return { after, isConfirmed: true };
    } catch (cause) {
      if (isApiError(cause, 'notFound')) return { after: undefined, isConfirmed: false };
      if (isApiError(cause, 'conflict')) break;
      mayHaveApplied ||= isOutcomeUnknown(cause);
      if (!mayHaveApplied) throw cause;
      if (sends === MAX_SENDS) throw toUnknown(pod, cause);
      await ports.sleep(RESEND_DELAY_MS * sends);
    }
  }
  ports.onConflict?.();
  const after = await readPod(ports.client, pod.metadata).catch((cause: unknown) =>
    Promise.reject(toUnknown(pod, cause)),
  );
  return { after, isConfirmed: false };
}

const toUnknown = ({ metadata }: Pod, cause: unknown): Error =>
  new OutcomeUnknownError(`It is not known whether pod ${metadata.name} was changed: ${formatErrorLine(cause)}`, {
    cause,
  });
