/** Nodes are replaced, scaled in and lost. Where there is a choice, it falls on the node of the running VM. */
import { setTimeout as delay } from 'node:timers/promises';
import { OUT_OF_SERVICE_TAINT } from '../../core/compute-node/names.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { podSelectorOf } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { waitForNode } from '../../devstack/nodes.ts';
import { waitForNodeAgent } from '../../devstack/vm/operator.ts';
import { SYSTEM } from '../installation.ts';
import type { World } from '../world.ts';
import type { EventContext, RehearsalEvent } from './event.ts';

/** Several times as long as a match, a session or a migration. Managed clusters wait for 15 minutes or more. */
const DRAIN_SECONDS = 90;
/** The Cluster Autoscaler's default, between its taint and the first eviction. */
const TAINT_DELAY_MS = 5_000;
const PLACEMENT_TAINT = 'rehearsal:NoSchedule';

export const nodePool: RehearsalEvent = {
  name: 'node-pool',
  summary: 'new nodes are added, then all old ones are cordoned, and drained and deleted in turn',
  async run(context) {
    const old = await arrangeWorstOrder(context);
    for (const _ of old) await addNode(context);
    await context.admin.kubectl('cordon', ...old);
    for (const node of old) await drainAndDelete(context, node);
  },
};

export const autoscaler: RehearsalEvent = {
  name: 'autoscaler',
  summary: 'an autoscaler taints, drains and deletes a node',
  async run(context) {
    const node = await findNodeOfDb(context);
    const taint = `ToBeDeletedByClusterAutoscaler=${Math.floor(Date.now() / 1000)}:NoSchedule`;
    await context.admin.kubectl('taint', 'node', node, taint);
    await delay(TAINT_DELAY_MS);
    await drainAndDelete(context, node);
  },
};

export const nodeDies: RehearsalEvent = {
  name: 'node-dies',
  summary: 'a node loses its power, and is replaced once Kubernetes has noticed',
  async run(context) {
    const { stack, admin, ledger, log } = context;
    const node = await findNodeOfDb(context);
    log(`${node} loses its power`);
    ledger.recordDeath(node);
    await stack.realCluster().powerOff(node);
    await waitForNode(stack.api, node, 'Unknown');
    ledger.recordDeathNoticed(node);
    await admin.kubectl('taint', 'node', node, `${OUT_OF_SERVICE_TAINT}=nodeshutdown:NoExecute`);
    await admin.kubectl('delete', 'node', node);
    await stack.realCluster().addNode();
  },
};

/**
 * Returns the nodes in the order that is hardest on Holdfast. One drain takes both Temporal and the last controller,
 * right after the drain of the other controller, whose replacement may still be starting.
 */
async function arrangeWorstOrder(world: World): Promise<string[]> {
  const { stack, admin } = world;
  const temporalNode: string = (await admin.get('pod/holdfast-temporal-0', SYSTEM)).spec.nodeName;
  const others = stack
    .realCluster()
    .poweredNodes()
    .filter((node) => node !== temporalNode);
  const controllers = (await listControllers(world)).filter((pod) => !isTerminating(pod));
  if (!controllers.some(({ spec }) => spec?.nodeName === temporalNode)) {
    // A cordon would also move free game servers and the stopped VM.
    await admin.kubectl('taint', 'node', ...others, PLACEMENT_TAINT);
    try {
      await admin.kubectl('delete', `pod/${controllers.pop()?.metadata.name}`, SYSTEM);
      await admin.kubectl('rollout', 'status', 'deployment/holdfast', SYSTEM, '--timeout=5m');
    } finally {
      await admin.kubectl('taint', 'node', ...others, `${PLACEMENT_TAINT}-`);
    }
  }
  const first = others.filter((node) => controllers.some(({ spec }) => spec?.nodeName === node));
  return [...new Set([...first, temporalNode, ...others])];
}

const listControllers = async ({ admin }: World): Promise<Pod[]> =>
  (await admin.get('pods', SYSTEM, `--selector=${podSelectorOf('controller')}`)).items;

async function findNodeOfDb({ guests }: World): Promise<string> {
  const node = (await guests.db.pod()).spec?.nodeName;
  if (node === undefined) throw new Error(`${guests.db.name} is on no node`);
  return node;
}

/** One at a time, because on one machine a new node takes CPU from the others while it pulls its images. */
async function addNode({ stack, log }: World): Promise<void> {
  log(`added ${await stack.realCluster().addNode()}`);
  await waitForNodeAgent(stack, stack.realCluster().poweredNodes().length);
}

/** A drain that times out stops the upgrade, as on EKS and AKS. A person then moves the VMs that block it, and it goes on. */
async function drainAndDelete(context: EventContext, node: string): Promise<void> {
  const { stack, admin, developer, guests, log } = context;
  const flags = ['--force', '--ignore-daemonsets', '--delete-emptydir-data', `--timeout=${DRAIN_SECONDS}s`];
  log(`draining ${node}`);
  try {
    await admin.kubectl('drain', node, ...flags);
  } catch (error) {
    log(`the drain of ${node} has stopped: ${formatErrorLine(error)}`);
    context.recordHelp(`unblock the drain of ${node}`);
    for (const vm of [guests.db, guests.archive])
      if ((await vm.pod().catch(() => undefined))?.spec?.nodeName === node)
        await developer.holdfast('vm', 'migrate', vm.name, '--restart', '--timeout=300');
    await admin.kubectl('drain', node, ...flags);
  }
  await stack.realCluster().powerOff(node);
  await admin.kubectl('delete', 'node', node);
  log(`deleted ${node}`);
}
