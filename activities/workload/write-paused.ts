/**
 * Implements `writePaused`, which mirrors a rollout pause in `spec.updateStrategy.paused` for workloads that opt in.
 * The workflow decides what to write. This module only checks that the write still applies.
 */

import { isFields } from '../../core/util/plain-json.ts';
import { formatStatusMessage } from '../../core/util/status-message.ts';
import { PAUSED_AT_ANNOTATION } from '../../core/well-known-keys.ts';
import type { PauseWrite } from '../../core/workload/spec-pause.ts';
import { FIELD_MANAGER } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { type ApiError, isApiError } from '../../kubernetes/errors.ts';
import { mergePatch, type PatchBody } from '../../kubernetes/patches.ts';
import { retryOnConflict } from '../../kubernetes/retry-on-conflict.ts';
import type { Attempt } from '../attempt.ts';
import type { Ports } from '../ports.ts';
import { workloadTypeOf } from './kinds.ts';
import { readWorkload } from './sources.ts';
import type { WritePausedRequest, WritePausedResult } from './types.ts';

/** Read-and-write attempts on conflict. After that, Temporal retries the activity. */
const MAX_ROUNDS = 4;
const PAUSED_PATH = ['spec', 'updateStrategy', 'paused'] as const;

/**
 * Idempotent: the paused-at annotation shows an earlier attempt's write, and a resourceVersion precondition stops a
 * delayed one. Returns the resulting value of the annotation.
 * @throws ApiError if the API server is unreachable or the write keeps conflicting.
 */
export async function writePaused(
  ports: Ports,
  request: WritePausedRequest,
  { signal }: Attempt,
): Promise<WritePausedResult> {
  return await retryOnConflict(async () => {
    const workload = await readWorkload(ports, request.key);
    if (workload === undefined || !isLive(workload, request)) return { written: {} };
    const body = buildPatch(workload, request);
    if (body === null) return toResult(workload);
    try {
      const type = workloadTypeOf(workload.kind);
      return toResult(
        await ports.client.patch(type, workload.metadata, mergePatch(workload.metadata, body), { signal }),
      );
    } catch (error) {
      if (isRejection(error)) return { written: {}, refused: describeRejection(request.write, error) };
      throw error;
    }
  }, MAX_ROUNDS);
}

const isLive = ({ metadata }: GameWorkload, { uid }: WritePausedRequest): boolean =>
  metadata.uid === uid && metadata.deletionTimestamp === undefined;

/** Returns null if the write is already applied, or if the workload has changed since it was observed. */
function buildPatch(
  workload: GameWorkload,
  { write: { act, mark }, generation }: WritePausedRequest,
): PatchBody | null {
  const current = getPausedAt(workload);
  const pausedAtPatch = (value: string | null) => ({ metadata: { annotations: { [PAUSED_AT_ANNOTATION]: value } } });
  const pausedPatch = (value: boolean) => ({ spec: { updateStrategy: { paused: value } } });
  const isSameGeneration = workload.metadata.generation === generation;
  if (act === 'set')
    return isSameGeneration && current !== mark ? { ...pausedAtPatch(mark), ...pausedPatch(true) } : null;
  if (current !== mark) return null;
  if (act === 'forget') return pausedAtPatch(null);
  if (!isSameGeneration) return null;
  return isSetByOthers(workload) ? pausedAtPatch(null) : { ...pausedAtPatch(null), ...pausedPatch(false) };
}

/**
 * Detects a user who resumed and paused again between two observations. The field and the annotation look unchanged,
 * but the user now owns the field. Removing only the annotation leaves the pause to the user.
 */
function isSetByOthers(workload: GameWorkload): boolean {
  const owners = getFieldManagers(workload, PAUSED_PATH);
  return owners.length > 0 && !owners.includes(FIELD_MANAGER);
}

const getPausedAt = ({ metadata }: GameWorkload): string | undefined => metadata.annotations?.[PAUSED_AT_ANNOTATION];

function toResult(workload: GameWorkload): WritePausedResult {
  const { plural } = workloadTypeOf(workload.kind);
  const pausedAt = getPausedAt(workload);
  const written = { [plural]: workload.metadata.resourceVersion ?? '0' };
  return pausedAt === undefined ? { written } : { pausedAt, written };
}

/** Errors that an immediate retry would not fix. */
const isRejection = (error: unknown): error is ApiError => isApiError(error, 'forbidden', 'invalid', 'badRequest');

const describeRejection = ({ act }: PauseWrite, { message }: ApiError): string =>
  formatStatusMessage(
    `spec.updateStrategy.paused could not be ${act === 'set' ? 'set to true' : 'cleared'}: ${message}`,
  );

/**
 * Reads field ownership from `managedFields`. The stores strip that field, so pass an object read from the API server.
 * Returns the manager that last changed the field and any that apply the same value. Empty without `managedFields`.
 */
function getFieldManagers({ metadata }: KubernetesObject, path: readonly string[]): string[] {
  const { managedFields: entries } = metadata as { managedFields?: unknown };
  if (!Array.isArray(entries)) return [];
  const owning = entries.filter(isFields).filter(({ fieldsV1 }) => hasField(fieldsV1, path));
  return owning.map(({ manager }) => String(manager));
}

function hasField(fields: unknown, [first, ...rest]: readonly string[]): boolean {
  if (first === undefined) return true;
  const key = `f:${first}`;
  return isFields(fields) && key in fields && hasField(fields[key], rest);
}
