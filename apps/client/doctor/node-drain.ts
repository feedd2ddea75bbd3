/** `holdfast doctor --node`: all that a drain of one node would wait for, reboot or leave behind. */
import { UserFacingError } from '../../../core/errors.ts';
import { TRIAL_POD } from '../../../core/installation/temporal-pods.ts';
import { staysOn } from '../../../core/pods/local-worlds.ts';
import { listWorlds } from '../../../core/pods/worlds.ts';
import type { Node } from '../../../crds/kubernetes.ts';
import { nodes, persistentVolumeClaims, persistentVolumes } from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { findLeader } from './controller.ts';
import { checkDrains } from './drains.ts';
import { type CheckResult, type Finding, ok, orOk, runChecks, skipped, warning } from './findings.ts';
import { argsOf, ignoreForbidden, listAll } from './resources.ts';
import { checkServerDrains } from './server-drains.ts';
import { listTemporalPods } from './temporal-pods.ts';
import { checkCanMove, checkSecondBudgets, describeOutcome } from './vm-drains.ts';
import { readConfiguration } from './webhook.ts';
import { checkWorlds } from './worlds.ts';

/** @throws UserFacingError if there is no such node. */
export async function checkNodeDrain(context: DoctorContext, name: string): Promise<CheckResult[]> {
  const { client, installation } = context;
  const all = await listAll(client, nodes).catch(ignoreForbidden);
  const node = all?.find(({ metadata }) => metadata.name === name);
  const forecast = installation.isMember ? undefined : context.forecastDrains({ node: name });
  const vms = async (): Promise<Finding[]> => {
    if (forecast === undefined)
      return [
        skipped("The VMs' settings are in the controller's cluster"),
        ...(await checkSecondBudgets(context, name)),
      ];
    const { outcomes, unchecked } = await forecast;
    const outage = await checkCanMove(context, outcomes, () => findLeader(context));
    return orOk(
      [...outage, ...outcomes.map(describeOutcome), ...unchecked.map(skipped)],
      'No VM or kept disk has to leave',
    );
  };
  if (node === undefined) {
    if (all !== undefined && !(await forecast)?.outcomes.length)
      throw new UserFacingError(`--node: there is no node ${name}`);
    const why = all === undefined ? 'You may not list nodes' : `Node ${name} is not in this cluster`;
    return await runChecks({ node: async () => [skipped(`${why}, so only its VMs were checked`)], vms });
  }
  if (installation.isMember) return await runChecks({ vms });
  return await runChecks({
    vms,
    drains: () => checkDrains(context, readConfiguration(context)),
    servers: () => checkServerDrains(context, node),
    worlds: () => checkWorlds(context, node),
    temporal: () => checkTemporalDrain(context, node),
  });
}

async function checkTemporalDrain(context: DoctorContext, node: Node): Promise<Finding[]> {
  const { client, installation } = context;
  const own = (await listTemporalPods(context)).filter(({ spec }) => spec.nodeName === node.metadata.name);
  const trial = own.find(({ metadata }) => metadata.name === TRIAL_POD);
  if (trial === undefined) return own.map((pod) => ok(`${argsOf(pod)} is evicted, and keeps no data on the node`));
  const claims = await listAll(client, persistentVolumeClaims, installation.namespace);
  const volumes = await listAll(client, persistentVolumes);
  const volumeOf = (claim: string) => {
    const { volumeName } = claims.find(({ metadata }) => metadata.name === claim)?.spec ?? {};
    return volumes.find(({ metadata }) => metadata.name === volumeName);
  };
  const goes = `${argsOf(trial)} goes after the node's VMs`;
  if (!listWorlds(trial.spec).some((volume) => staysOn(volume, volumeOf, node))) return [ok(goes)];
  const fix = 'Uncordon the node before you drain the next one, or give Temporal a PostgreSQL database.';
  return [warning(`${goes}. Its volume stays, so rollouts and the moves of VMs wait until the node returns`, fix)];
}
