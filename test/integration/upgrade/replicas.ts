/** Further controller processes beside an installation's own, and a client that keeps losing pods. */
import { onTestFinished } from 'vitest';
import { isActive } from '../../../core/pods/predicates.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { entryOf, type Operator } from '../../../tools/devstack/operator.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { WORKFLOW_QUEUE } from '../../../workflows/queues.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { ControllerProcess } from '../../support/faults/process.ts';

export interface ReplicaOptions {
  checkout: string;
  /** As the chart passes it. */
  podRevision?: string;
  /** These override the flags of the installation's controller. */
  flags?: string[];
}

/** Starts a controller with the flags and permissions of the installation's own. Does not wait until it is ready. */
export async function spawnReplica(
  { controller, stack }: Operator,
  identity: string,
  { checkout, podRevision = '', flags = [] }: ReplicaOptions,
): Promise<ControllerProcess> {
  const listen = `127.0.0.1:${(await findPorts(['metrics'])).metrics}`;
  const shared = controller.spec.args.slice(controller.spec.args.indexOf('controller'));
  const replica = new ControllerProcess({
    command: process.execPath,
    args: [entryOf(checkout), ...shared, `--listen=${listen}`, `--identity=${identity}`, ...flags],
    env: { ...stack.env, POD_REVISION: podRevision },
    readyUrl: `http://${listen}/readyz`,
  });
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.log(replica.tail());
    await replica.kill();
  });
  return replica;
}

export async function startReplica(...args: Parameters<typeof spawnReplica>): Promise<ControllerProcess> {
  const replica = await spawnReplica(...args);
  await replica.whenReady();
  return replica;
}

export const waitForLeader = ({ get }: Commands, identity: string) =>
  eventually(`${identity} leads`, () => get('lease/holdfast', '--namespace=holdfast-system'), {
    until: ({ spec }) => spec.holderIdentity.startsWith(identity),
  });

/** The identities that have polled for workflow tasks in the last five minutes, and have not shut down. */
export async function listPollers({ temporal }: Operator): Promise<string[]> {
  const request = { namespace: 'default', taskQueue: { name: WORKFLOW_QUEUE }, taskQueueType: 1 };
  const { pollers } = await temporal.workflowService.describeTaskQueue(request);
  return pollers.map(({ identity }) => identity ?? '');
}

/** Runs `consume`, and returns how many milliseconds later the app has a new pod. */
export async function timeReplacement(
  { cluster }: Pick<Operator, 'cluster'>,
  app: string,
  consume: (name: string) => Promise<unknown>,
): Promise<number> {
  const list = async () =>
    (await cluster.list(pods, { namespace: 'default', labelSelector: `app=${app}` })).items
      .filter(isActive)
      .map(({ metadata }) => metadata);
  const before = await list();
  await consume(before[0]?.name ?? '');
  const consumedAtMs = performance.now();
  // A create whose result was lost is repeated under the same name.
  const until = (now: typeof before): boolean => now.some(({ uid }) => before.every((old) => old.uid !== uid));
  await eventually(`${app} has a new pod`, list, { until, intervalMs: 25 });
  return Math.round(performance.now() - consumedAtMs);
}

export const timeLostPod = (installation: Pick<Operator, 'cluster'>, app: string): Promise<number> =>
  timeReplacement(installation, app, (name) =>
    installation.cluster.delete(pods, { namespace: 'default', name }, { gracePeriodSeconds: 0 }),
  );
