/** Implements `readEvidence`: what the pods of a canary and its background hook show now. */
import { findMissingSuccess } from '../../core/hooks/latest-measurements.ts';
import { type Crash, findCrash, findLatestCrash } from '../../core/pods/crash.ts';
import type { Evidence } from '../../core/rollout/messages.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import { REVISION_LABEL } from '../../core/well-known-keys.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { hookRuns, pods, replicaSets } from '../../kubernetes/resource-types.ts';
import type { Ports } from '../ports.ts';
import { toHookResult } from './step-hooks.ts';
import type { ReadEvidenceRequest } from './types.ts';

/** @throws ApiError (retryable). */
export async function readEvidence(
  { client }: Pick<Ports, 'client'>,
  request: ReadEvidenceRequest,
  signal: AbortSignal,
): Promise<Evidence> {
  const { key, hookRun: name, readsPods, sinceMs } = request;
  const crash = readsPods ? await readCrash(client, request, signal) : undefined;
  if (name === undefined) return { crash };
  const run = await findObject(client, hookRuns, { namespace: key.namespace, name }, { signal });
  return { crash, hook: toHookResult(run), missing: run && findMissingSuccess(run, sinceMs) };
}

/** @throws ApiError (retryable). */
export async function readCrash(
  client: Ports['client'],
  { key: { kind, namespace }, uid, revision }: Pick<ReadEvidenceRequest, 'key' | 'uid' | 'revision'>,
  signal: AbortSignal,
): Promise<Crash | undefined> {
  const set =
    kind === 'Deployment'
      ? await findObject(client, replicaSets, { namespace, name: revision }, { signal })
      : undefined;
  if (kind === 'Deployment' && set === undefined) return undefined;
  const labelSelector = set ? formatLabelSelector(set.spec.selector) : `${REVISION_LABEL}=${revision}`;
  const { items } = await client.list(pods, { namespace, labelSelector, signal });
  const own = items.filter((pod) => isControlledBy(pod, set?.metadata ?? { namespace, uid }));
  return findLatestCrash(own.map((pod) => findCrash(pod, set?.spec.template.spec)));
}
