/** Reports the PlayerGuards that do not protect their pods, or need attention for another reason. */
import { PROTECTED } from '../../../core/guards/status.ts';
import { readAttention } from '../../../core/outcome/attention.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { matchesLabelSelector } from '../../../core/util/label-selector.ts';
import { printable } from '../../../core/util/printable.ts';
import type { Deployment, StatefulSet } from '../../../crds/deployment.ts';
import type { WorkloadOrGuard } from '../../../crds/game-workload.ts';
import type { PlayerGuard } from '../../../crds/player-guard.ts';
import { deployments, playerGuards, statefulSets } from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, limitWarnings, orOk, warning } from './findings.ts';
import { argsOf, ignoreForbidden } from './resources.ts';
import { checkVisible, type List } from './visible.ts';

/** A cluster without guards has no finding. */
export const checkGuards = (context: DoctorContext): Promise<Finding[]> =>
  checkVisible(context, async (list) => {
    const guards = await list(playerGuards);
    const findings = guards.flatMap((guard) => judgeGuard(guard, context.installation.namespaces));
    return guards.length === 0 ? [] : orOk(limitWarnings(findings), 'Every PlayerGuard is Protected');
  });

function judgeGuard(guard: PlayerGuard, served: readonly string[] | undefined): Finding[] {
  const { conditions } = guard.status ?? {};
  const protection = findCondition(conditions, PROTECTED);
  const target = argsOf(guard);
  // A guard keeps its last status when its namespace is taken off the list.
  if (served?.includes(guard.metadata.namespace ?? '') === false)
    return [warning(`${target} protects nobody, because its namespace is not served`, 'See the check `namespaces`.')];
  if (protection === undefined)
    return [warning(`${target} has no status, so it protects nobody`, 'See the checks `controller` and `namespaces`.')];
  const isProtected = protection.status === 'True';
  const cause = isProtected ? readAttention(conditions) : protection;
  if (cause === undefined) return [];
  const message = `${target} ${isProtected ? 'needs attention' : 'is not Protected'}: ${printable(cause.reason)}`;
  return [warning(message, printable(cause.message))];
}

/** For checks that are also about game workloads, and must still run for a user who may not read guards. */
export const listReadableGuards = async (list: List): Promise<PlayerGuard[]> =>
  (await list(playerGuards).catch(ignoreForbidden)) ?? [];

export async function listGuardedWorkloads(
  list: List,
  guards: (PlayerGuard | WorkloadOrGuard)[],
): Promise<(Deployment | StatefulSet)[]> {
  if (guards.length === 0) return [];
  return [...(await list(deployments)), ...(await list(statefulSets))].filter(({ metadata, spec }) =>
    guards.some(
      (guard) =>
        guard.metadata.namespace === metadata.namespace &&
        matchesLabelSelector(guard.spec.selector, spec.template.metadata?.labels),
    ),
  );
}
