/**
 * Which agents the controller works with: those of its own release, and of the one before. Each agent reports one number.
 *
 * An older VM agent keeps its guest and its power requests, but gets no migration, backup or restore. An older node agent
 * counts as failed, so no pod is created with its images. A new node agent ends both, because VM pods get its image.
 */

import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Cause } from '../cause.ts';
import { listDataFiles } from './disks/data-disk-kinds.ts';
import type { Instance } from './observation.ts';

/** Raise it in a release whose controller asks for something that the agents before it would ignore. */
export const PROTOCOL = 3;
/** That of 0.9.0. The agents before it report no number, which counts as 0. */
const OLDEST_PROTOCOL = 2;

/** Older agents know no data disk beside the root disk. */
export const DATA_FILES_PROTOCOL = 3;

/** Older agents know no static address on an attached network, and only one card. */
export const CARDS_PROTOCOL = 3;

export const isOutdated = (protocol: number): boolean => protocol < OLDEST_PROTOCOL;

export const AGENT_OUTDATED: Cause = {
  reason: 'AgentOutdated',
  message:
    'The agent is older than Holdfast 0.9. Guests keep running, but moves, backups, new pods and changes of the spec need a newer one. Upgrade the VM images, and follow the condition RestartRequired if a VM has it',
};

const WITHOUT_DATA_FILES: Cause = {
  reason: AGENT_OUTDATED.reason,
  message: 'A data disk with sizeGiB needs the agent of Holdfast 0.10 or later. Upgrade the VM images',
};

export function findOutdatedAgent(vm: ComputeNode, { agent, runtime, failedNodeAgent }: Instance): Cause | undefined {
  if (failedNodeAgent?.isOutdated || (agent !== undefined && isOutdated(agent.protocol))) return AGENT_OUTDATED;
  const lacksFiles = [agent, runtime].some((each) => each !== undefined && each.protocol < DATA_FILES_PROTOCOL);
  return lacksFiles && listDataFiles(vm).length > 0 ? WITHOUT_DATA_FILES : undefined;
}
