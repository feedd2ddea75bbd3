/** Implements `readEvidence`: what the pods of a canary and its background hook show now. */

import { findMissingSuccess } from '../../core/hooks/latest-measurements.ts';
import { type Crash, findCrash, findLatestCrash } from '../../core/pods/crash.ts';
import type { Evidence } from '../../core/rollout/messages.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { hookRuns } from '../../kubernetes/resource-types.ts';
import { listRevisionPods, type PodSource } from './revision-pods.ts';
import { toHookResult } from './step-hooks.ts';
import type { ReadEvidenceRequest } from './types.ts';

/** @throws ApiError (retryable). */
export async function readEvidence(
  ports: PodSource,
  request: ReadEvidenceRequest,
  signal: AbortSignal,
): Promise<Evidence> {
  const { key, hookRun: name, readsPods, sinceMs } = request;
  const crash = readsPods ? await readCrash(ports, request, signal) : undefined;
  if (name === undefined) return { crash };
  const run = await findObject(ports.client, hookRuns, { namespace: key.namespace, name }, { signal });
  return { crash, hook: toHookResult(run), missing: run && findMissingSuccess(run, sinceMs) };
}

async function readCrash(
  ports: PodSource,
  { key: { kind, namespace }, uid, revision }: Pick<ReadEvidenceRequest, 'key' | 'uid' | 'revision'>,
  signal: AbortSignal,
): Promise<Crash | undefined> {
  const workloadUid = kind === 'Deployment' ? undefined : uid;
  const { pods, spec } = await listRevisionPods(ports, { namespace, revision, workloadUid }, signal);
  return findLatestCrash(pods.map((pod) => findCrash(pod, spec)));
}
