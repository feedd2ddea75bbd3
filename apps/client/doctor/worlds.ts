/** Names the worlds that stay on a node that is being drained. */
import { isDraining } from '../../../core/admission/drains.ts';
import { describeStaying } from '../../../core/pods/local-worlds.ts';
import type { Node } from '../../../crds/kubernetes.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { listWorkloadWorlds } from '../worlds/placement.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, orOk, warning } from './findings.ts';
import { argsOf, listAll } from './resources.ts';
import { checkVisible } from './visible.ts';

const FIX =
  'Uncordon the node after its maintenance. Keep it until you have moved these claims, and copied any directories.';

/** A cluster without a drain has no finding. It reads the volumes itself, because a drain may have stopped the controller. */
export async function checkWorlds(context: DoctorContext, asIfDrained?: Node): Promise<Finding[]> {
  const { client } = context;
  const nodes = await listAll(client, types.nodes);
  const drained = asIfDrained ? [asIfDrained] : nodes.filter(isDraining);
  if (drained.length === 0) return [];
  const volumes = await listAll(client, types.persistentVolumes);
  return await checkVisible(context, async (list) => {
    const placed = await listWorkloadWorlds(client, list, nodes, volumes);
    const findings = placed.flatMap(({ workload, worlds, volumeOfClaim }) =>
      describeStaying(worlds, volumeOfClaim, drained).map((notice) =>
        warning(`${argsOf(workload)}: ${notice.slice(0, -1)}`, FIX),
      ),
    );
    return orOk(findings, `No known world stays on ${asIfDrained ? 'the node' : 'a node that is being drained'}`);
  });
}
