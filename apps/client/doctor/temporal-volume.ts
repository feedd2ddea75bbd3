/** Checks the volume of the trial Temporal, by what the leader writes on its claim. */
import { toBytes } from '../../../core/compute-node/placement/requests.ts';
import { KEPT_SINCE_KEY, TRIAL_CLAIM, USED_PERCENT_ANNOTATION } from '../../../core/installation/trial-volume.ts';
import { requestedSizeOf } from '../../../core/pods/volume-sizes.ts';
import { formatAge } from '../../../core/util/age.ts';
import { WITHOUT_TEMPORAL_ANNOTATION } from '../../../crds/api.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { type Lease, persistentVolumeClaims } from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, ok, skipped, warning } from './findings.ts';
import type { TemporalServer } from './temporal-pods.ts';

/** deploy/chart/alerts.yaml has the same limits. */
const MAX_PERCENT = 90;
const MIN_REACH_MS = 86_400_000;

export async function checkTemporalVolume(
  { client, nowMs, installation: { namespace } }: DoctorContext,
  server: TemporalServer | undefined,
  leader: Lease | undefined,
): Promise<Finding[]> {
  if (server?.kind !== 'StatefulSet') return [];
  const claim = await findObject(client, persistentVolumeClaims, { namespace, name: TRIAL_CLAIM });
  if (claim === undefined) return [];
  const size = requestedSizeOf(claim);
  const larger = `${Math.ceil((2 * toBytes(size)) / 2 ** 30)}Gi`;
  if (leader?.metadata.annotations?.[WITHOUT_TEMPORAL_ANNOTATION] === 'true') {
    const patch = JSON.stringify({ spec: { resources: { requests: { storage: larger } } } });
    const fix = `If Temporal's log says that its disk is full, run \`kubectl patch pvc/${TRIAL_CLAIM} -n ${namespace} -p '${patch}'\`.`;
    return [warning("Temporal's volume may be full", fix)];
  }
  const { [USED_PERCENT_ANNOTATION]: percent, [KEPT_SINCE_KEY]: since = '' } = claim.metadata.annotations ?? {};
  if (leader === undefined || percent === undefined) return [skipped("No leader has measured Temporal's volume yet")];
  const sinceMs = Date.parse(since);
  const message = `Temporal's volume is ${percent}% full, and the audit reaches back ${formatAge(sinceMs, nowMs)}`;
  if (Number(percent) <= MAX_PERCENT && nowMs - sinceMs >= MIN_REACH_MS) return [ok(message)];
  return [warning(message, `Set the chart's trialTemporal.storage.size to ${larger} or more, or use PostgreSQL.`)];
}
