/** Writes a Deployment's status. Patches are used, because cached objects lack the last-applied annotation. */

import { conditionsOf } from '../../core/deployment/conditions.ts';
import { findCompletion } from '../../core/deployment/events.ts';
import { hasCanaryAnnotation } from '../../core/deployment/forms.ts';
import { REVISION_ANNOTATION } from '../../core/deployment/replica-sets.ts';
import {
  applyAllowance,
  isCompleted,
  type RolloutRecord,
  readRecord,
  withRecord,
} from '../../core/deployment/rollout-record.ts';
import type { Deployment, DeploymentStatus } from '../../crds/deployment.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { deployments } from '../../kubernetes/resource-types.ts';
import { retryOnConflict } from '../../kubernetes/retry-on-conflict.ts';
import type { Ports, RecorderPorts } from '../ports.ts';
import { assertRolloutIsCurrent } from '../rollout/behind.ts';
import type { StoreAllowanceRequest } from '../rollout/types.ts';

type StatusPorts = Pick<Ports, 'client' | 'nowMs'>;

const MAX_WRITE_ATTEMPTS = 11;

/** The status subresource also accepts annotations, and does not raise the generation for them. */
export function patchStatus(
  { client }: StatusPorts,
  deployment: Deployment,
  { status, revision }: { status: DeploymentStatus; revision?: string },
  signal: AbortSignal,
): Promise<Deployment> {
  const fields = Object.keys({ ...deployment.status, ...status }) as (keyof DeploymentStatus)[];
  const body = {
    ...(revision !== undefined && { metadata: { annotations: { [REVISION_ANNOTATION]: revision } } }),
    status: Object.fromEntries(fields.map((field) => [field, status[field] ?? null])),
  };
  return client.patch(deployments, deployment.metadata, mergePatch(deployment.metadata, body), {
    subresource: 'status',
    signal,
  });
}

export function patchRecord(
  ports: StatusPorts,
  deployment: Deployment,
  record: RolloutRecord | undefined,
  signal: AbortSignal,
): Promise<Deployment> {
  const conditions = withRecord(conditionsOf(deployment), record, ports.nowMs());
  return patchStatus(ports, deployment, { status: { ...deployment.status, conditions } }, signal);
}

/** Implements `storeAllowance`. Does nothing if the Deployment is gone or has a newer record. @throws retryable errors. */
export async function storeAllowance(
  ports: StatusPorts & Pick<RecorderPorts, 'recorder' | 'onBehind'>,
  { key, uid, toRevision, memory, ...incoming }: StoreAllowanceRequest,
  signal: AbortSignal,
): Promise<void> {
  await retryOnConflict(async () => {
    const deployment = await findObject(ports.client, deployments, key, { signal });
    if (deployment?.metadata.uid !== uid) return;
    const record = readRecord(deployment);
    const next = applyAllowance(record, toRevision, incoming);
    if (next === record) return;
    assertRolloutIsCurrent(ports, { key, memory }, deployment);
    // Without the annotation, no ReplicaSet is labeled at the end of a rollout.
    const isOver = isCompleted(next) && !hasCanaryAnnotation(deployment);
    await patchRecord(ports, deployment, isOver ? undefined : next, signal);
    const event = findCompletion(record, next);
    if (event !== undefined) recordEvent(ports.recorder, deployment, 'Sync', event);
  }, MAX_WRITE_ATTEMPTS);
}
