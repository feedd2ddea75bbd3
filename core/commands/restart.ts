/** The writes of a restart. */
import type { Command, CommandSpec } from '../../crds/command.ts';
import type { KubernetesObject, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { describeCommand } from '../audit/sender.ts';
import { UserFacingError } from '../errors.ts';
import { updatesInPlace } from '../kinds.ts';
import { RESTARTED_AT, RESTARTED_IN_PLACE_AT } from '../pods/in-place/diff.ts';
import { recordRequester, type StopRequester } from '../pods/stop-request.ts';
import { formatRfc3339, parseTimestampMs } from '../util/timestamps.ts';

type Workload = KubernetesObject & Parameters<typeof updatesInPlace>[0] & { spec: { template: PodTemplateSpec } };

export const requesterOf = ({ metadata, spec }: Command): StopRequester => ({
  cause: 'Restart',
  user: spec.user,
  reason: spec.reason,
  command: metadata.name,
  force: spec.force || undefined,
});

/**
 * The body of a merge patch. Only a later time requests a restart, so this also steps past a time from the same second or from
 * a fast clock. No manifest has the timestamp, so Flux and Argo CD leave it alone. They would restore a removed change cause, so that stays.
 * @throws UserFacingError if `inPlace` would give new pods.
 */
export function buildRestartPatch(
  workload: Workload,
  { inPlace, requester }: { inPlace?: boolean; requester?: StopRequester },
  nowMs: number,
): Record<string, unknown> {
  const { kind, metadata, spec } = workload;
  if (inPlace && !updatesInPlace(workload)) {
    const cause =
      kind === 'Deployment'
        ? 'a Deployment always recreates its pods'
        : `spec.updateStrategy.type is ${spec.updateStrategy?.type ?? 'RollingUpdate'}, and must be InplaceUpdate or HotPatchUpdate`;
    throw new UserFacingError(`${kind?.toLowerCase()}/${metadata.name} cannot restart in place: ${cause}`);
  }
  const key = inPlace ? RESTARTED_IN_PLACE_AT : RESTARTED_AT;
  const previousMs = parseTimestampMs(spec.template.metadata?.annotations?.[key]) || 0;
  const time = formatRfc3339(Math.max(nowMs, previousMs + 1_000));
  return {
    metadata: { annotations: requester && recordRequester(time, requester) },
    spec: { template: { metadata: { annotations: { [key]: time } } } },
  };
}

export function describeRestart({ verb, user, reason, pod, force, skipHook, inPlace }: CommandSpec): string {
  const what =
    force && skipHook
      ? 'forced restart without the hook'
      : force
        ? 'forced restart'
        : inPlace
          ? 'restart in place'
          : verb;
  return describeCommand({ verb, by: user, reason, pod }, 'yes', what);
}
