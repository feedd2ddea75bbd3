/**
 * Which agents the controller works with: those of its own release, and of the one before. Each agent reports one number.
 *
 * An older VM agent keeps its guest and its power requests, but gets no migration, backup or restore. An older node agent
 * counts as failed, so no pod is created with its images. A new node agent ends both, because VM pods get its image.
 */
import type { Cause } from '../cause.ts';
import type { Instance } from './observation.ts';

/** Raise it in a release whose controller asks for something that the agents before it would ignore. */
export const PROTOCOL = 2;
/** That of 0.9.0. The agents before it report no number, which counts as 0. */
const OLDEST_PROTOCOL = 2;

export const isOutdated = (protocol: number): boolean => protocol < OLDEST_PROTOCOL;

export const AGENT_OUTDATED: Cause = {
  reason: 'AgentOutdated',
  message:
    'The agent is older than Holdfast 0.9. Guests keep running, but moves, backups, new pods and changes of the spec need a newer one. Upgrade the VM images, and follow the condition RestartRequired if a VM has it',
};

export const findOutdatedAgent = ({ agent, failedNodeAgent }: Instance): Cause | undefined =>
  failedNodeAgent?.isOutdated || (agent !== undefined && isOutdated(agent.protocol)) ? AGENT_OUTDATED : undefined;
