/** Warns about spec fields that are accepted, but that do not have the effect that they suggest. */

import { MAX_REPLICAS } from '../../../crds/api.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { isGameStatefulSet } from '../../kinds.ts';
import { findBackwardStep } from '../../rollout/backward-steps.ts';
import { stepsOf } from '../../rollout/steps-hash.ts';
import { ROLLOUT_TARGETS } from '../../rollout/target.ts';
import type { EventNote } from '../../util/events.ts';
import { resolveIntOrPercent } from '../../util/int-or-percent.ts';
import { HELM_RELEASE_ANNOTATION } from '../../well-known-keys.ts';
import { isOrdered } from '../plan/game-stateful-set/limits.ts';

export const getSpecWarnings = (workload: GameWorkload): EventNote[] => [
  ...warnOfZeroBudget(workload),
  ...warnOfTooManyReplicas(workload),
  ...warnOfBackwardStep(workload),
  ...warnOfBarePause(workload),
  ...warnOfUnreadyUdp(workload),
];

/** The CRD rejects only two explicit zeros, because manifests that omit `maxSurge` are in use. */
function warnOfZeroBudget(workload: GameWorkload): EventNote[] {
  const isSet = isGameStatefulSet(workload);
  const limits = isSet ? workload.spec.updateStrategy?.rollingUpdate : workload.spec.updateStrategy;
  const isSurgeIgnored = isSet && isOrdered(workload.spec);
  const hasSurge = !isSurgeIgnored && (resolveIntOrPercent(limits?.maxSurge, 1, 'up') ?? 0) > 0;
  const isZero = resolveIntOrPercent(limits?.maxUnavailable, 1, 'up') === 0;
  if (!isZero || hasSurge || workload.spec.updateStrategy?.type === 'OnDelete') return [];
  const field = `spec.updateStrategy.${isSet ? 'rollingUpdate.' : ''}maxUnavailable`;
  const fix = `set maxSurge above 0${isSurgeIgnored ? ' and podManagementPolicy to Parallel' : ''}`;
  const message = `${field} is 0, but without a surge an update takes one pod at a time out of service; to prevent that, ${fix}`;
  return [{ type: 'Warning', reason: 'MaxUnavailableIgnored', message }];
}

function warnOfTooManyReplicas({ spec: { replicas = 1 } }: GameWorkload): EventNote[] {
  if (replicas <= MAX_REPLICAS) return [];
  const message = `spec.replicas is ${replicas}, which is above the limit and is treated as ${MAX_REPLICAS}`;
  return [{ type: 'Warning', reason: 'ReplicasLimited', message }];
}

function warnOfBackwardStep({ kind, spec }: GameWorkload): EventNote[] {
  const warning = findBackwardStep(kind, { steps: stepsOf(spec) }, spec.replicas ?? 1);
  return warning === undefined ? [] : [{ type: 'Warning', ...warning }];
}

/** Without server-side apply, Helm upgrades with a merge patch. That removes nulls and leaves no record of them. */
function warnOfBarePause({ kind, metadata, spec }: GameWorkload): EventNote[] {
  const index = stepsOf(spec).findIndex(
    ({ pause, canaryReplicas, partition, ordinals, hook }) =>
      pause === null && (canaryReplicas ?? partition ?? ordinals ?? hook) !== undefined,
  );
  if (index < 0 || metadata.annotations?.[HELM_RELEASE_ANNOTATION] === undefined) return [];
  const message = `${ROLLOUT_TARGETS[kind].paths.steps}[${index}].pause has no value, so a Helm upgrade without server-side apply can remove it; write "pause: {}"`;
  return [{ type: 'Warning', reason: 'BarePause', message }];
}

/** `publishNotReadyAddresses` does not keep an endpoint `serving`, and kube-proxy forgets the UDP flows of any other. */
function warnOfUnreadyUdp({ spec }: GameWorkload): EventNote[] {
  if (!spec.serviceTemplate?.spec.ports.some(({ protocol }) => protocol === 'UDP')) return [];
  const probed = spec.template.spec.containers.find(({ readinessProbe }) => readinessProbe !== undefined);
  if (probed === undefined && !spec.players?.leaveServices) return [];
  const cause = probed ? `the readinessProbe of container ${probed.name}` : 'spec.players.leaveServices';
  const message = `${cause} can make a server unready, and kube-proxy may then give its UDP players new source ports; remove it if the game knows its players by their ports`;
  return [{ type: 'Warning', reason: 'UnreadyDropsUdp', message }];
}
