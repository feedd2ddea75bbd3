/** Names the worlds that stay on a node that is being drained. */
import { isDraining } from '../../../core/admission/drains.ts';
import { draftPods } from '../../../core/admission/start-wait.ts';
import { describeStaying, listPlacedWorlds } from '../../../core/pods/local-worlds.ts';
import { isVolumeClaimOf } from '../../../core/pods/volume-claims.ts';
import type { World } from '../../../core/pods/worlds.ts';
import { matchesLabelSelector } from '../../../core/util/label-selector.ts';
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, orOk, warning } from './findings.ts';
import { listGuardedWorkloads, listReadableGuards } from './guards.ts';
import { argsOf, listAll } from './resources.ts';
import { checkVisible } from './visible.ts';

const FIX = 'Uncordon the node after its maintenance. Keep it until you have copied these worlds to other volumes.';

/** A cluster without a drain has no finding. It reads the volumes itself, because a drain may have stopped the controller. */
export async function checkWorlds(context: DoctorContext): Promise<Finding[]> {
  const { client } = context;
  const nodes = await listAll(client, types.nodes);
  const drained = nodes.filter(isDraining);
  if (drained.length === 0) return [];
  const volumes = new Map((await listAll(client, types.persistentVolumes)).map((each) => [each.metadata.name, each]));
  return await checkVisible(context, async (list) => {
    const guarded = await listGuardedWorkloads(list, await listReadableGuards(list));
    const workloads = [...(await list(types.gameDeployments)), ...(await list(types.gameStatefulSets)), ...guarded];
    const findings: Finding[] = [];
    for (const [namespace, group] of Map.groupBy(workloads, ({ metadata }) => metadata.namespace)) {
      const pods = await listAll(client, types.pods, namespace);
      const claims = await listAll(client, types.persistentVolumeClaims, namespace);
      const bound = new Map(claims.map(({ metadata, spec }) => [metadata.name, volumes.get(spec?.volumeName ?? '')]));
      for (const workload of group) {
        const own = pods.filter(({ metadata }) => matchesLabelSelector(workload.spec.selector, metadata.labels));
        const specs = [...own, ...draftPods(workload)].map(({ spec }) => spec);
        // Those of ordinals that are scaled in have no pod.
        const kept = claims.flatMap(({ metadata: { name } }): World[] =>
          isVolumeClaimOf(workload as GameStatefulSet, name) ? [{ kind: 'claim', name, volume: '' }] : [],
        );
        const worlds = [...listPlacedWorlds(specs, nodes), ...kept];
        const sentences = describeStaying(worlds, (name) => bound.get(name), drained);
        findings.push(...sentences.map((sentence) => warning(`${argsOf(workload)}: ${sentence.slice(0, -1)}`, FIX)));
      }
    }
    return orOk(findings, 'No known world stays on a node that is being drained');
  });
}
