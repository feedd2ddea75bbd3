/** Deletes a finished HookRun after its TTL, unless a lifecycle hook or canary step still depends on it. */
import { expiresAtMs } from '../../core/hooks/expiry.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { hookRuns } from '../../kubernetes/resource-types.ts';
import { findRunDependent } from './dependents.ts';
import { findRun } from './stored-run.ts';
import type { HookRunGone, HookRunRequest } from './types.ts';

export interface ExpiryPorts {
  client: Pick<KubernetesClient, 'get' | 'replaceStatus' | 'delete'>;
  /** Epoch milliseconds. */
  nowMs: () => number;
}

export type ExpiryResult =
  | { state: 'ended'; outcome: HookRunGone | { phase: 'Kept' } }
  | { state: 'waiting'; againInMs: number; message: string };

const DEPENDENT_RECHECK_MS = 60_000;

/** @throws ApiError if a request to the API server fails. */
export async function expireRun(
  { client, nowMs }: ExpiryPorts,
  request: HookRunRequest,
  signal?: AbortSignal,
): Promise<ExpiryResult> {
  const found = await findRun(client, request, signal);
  if (!('run' in found)) return { state: 'ended', outcome: { phase: 'Gone', ...found } };
  const expiresAt = expiresAtMs(found.run);
  if (expiresAt === undefined) return { state: 'ended', outcome: { phase: 'Kept' } };
  const againInMs = expiresAt - nowMs();
  if (againInMs > 0) {
    return { state: 'waiting', againInMs, message: `will be deleted at ${new Date(expiresAt).toISOString()}` };
  }
  const dependent = await findRunDependent(client, found.run, signal);
  if (dependent !== undefined) {
    return { state: 'waiting', againInMs: DEPENDENT_RECHECK_MS, message: `${dependent} still needs it` };
  }
  await deleteRun(client, request, signal);
  return { state: 'ended', outcome: { phase: 'Gone' } };
}

/** The UID precondition protects a newer HookRun with the same name. */
async function deleteRun(
  client: ExpiryPorts['client'],
  { namespace, name, uid }: HookRunRequest,
  signal: AbortSignal | undefined,
): Promise<void> {
  try {
    await client.delete(hookRuns, { namespace, name }, { uid, signal });
  } catch (error) {
    if (!isApiError(error, 'notFound') && !isApiError(error, 'conflict')) throw error;
  }
}
