/** Nodes are replaced, scaled in and lost. Where there is a choice, it falls on the node of the running VM. */

import { setTimeout as delay } from 'node:timers/promises';
import { OUT_OF_SERVICE_TAINT } from '../../../core/compute-node/names.ts';
import { enterNode } from '../../devstack/enter-node.ts';
import { waitForNode } from '../../devstack/nodes.ts';
import { waitForNodeAgent } from '../../devstack/vm/operator.ts';
import { slowDownMigrations } from '../../devstack/vm/slow-link.ts';
import type { HeldMatch } from '../clients/matches.ts';
import { SYSTEM } from '../installation.ts';
import { LONG_SESSION_MS } from '../load.ts';
import type { World } from '../world.ts';
import { drainAndDelete } from './drain.ts';
import type { RehearsalEvent } from './event.ts';
import {
  findLeader,
  listControllers,
  listOtherNodes,
  moveLeaderTo,
  replaceController,
  withoutNodes,
} from './placement.ts';

/** The Cluster Autoscaler's default, between its taint and the first eviction. */
const TAINT_DELAY_MS = 5_000;

export const nodePool: RehearsalEvent = {
  name: 'node-pool',
  summary: 'new nodes are added, then all old ones are cordoned, and drained and deleted in turn',
  async run(context) {
    const old = await arrangeWorstOrder(context);
    await withMatchOn(context, await findNodeOfDb(context), async (match) => {
      for (const _ of old) await addNode(context);
      await context.admin.kubectl('cordon', ...old);
      await drainAndDelete(context, old, match);
    });
  },
};

/** The VM writes hard here, and not in `node-pool`: six nodes that restart every pod leave its vCPU too little of two cores. */
export const autoscaler: RehearsalEvent = {
  name: 'autoscaler',
  summary: 'an autoscaler taints, drains and deletes a node',
  async run(context) {
    const node = await findNodeOfDb(context);
    // The limit ends with the node.
    await slowDownMigrations(enterNode(context.stack, node));
    const remove = async (match: HeldMatch): Promise<void> => {
      const taint = `ToBeDeletedByClusterAutoscaler=${Math.floor(Date.now() / 1000)}:NoSchedule`;
      await context.admin.kubectl('taint', 'node', node, taint);
      await delay(TAINT_DELAY_MS);
      await drainAndDelete(context, [node], match);
    };
    // The writes come first, because the taint already starts the move.
    await withMatchOn(context, node, (match) => context.guests.whileWritingHard(() => remove(match)));
  },
};

export const nodeDies: RehearsalEvent = {
  name: 'node-dies',
  summary: "the leader's node loses its power, and is replaced once Kubernetes has noticed",
  async run(context) {
    const { stack, admin, ledger, observer, log } = context;
    const node = await findNodeOfDb(context);
    await moveLeaderTo(context, node);
    // Meanwhile the fleet's servers spread over all nodes again.
    await observer.waitUntilSettled();
    log(`${node} loses its power, with the leader ${(await findLeader(context)).metadata.name}`);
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
  const { admin } = world;
  const temporalNode: string = (await admin.get('pod/holdfast-temporal-0', SYSTEM)).spec.nodeName;
  const others = listOtherNodes(world, temporalNode);
  const controllers = await listControllers(world);
  if (!controllers.some(({ spec }) => spec?.nodeName === temporalNode))
    await replaceController(world, controllers.pop(), others);
  const first = others.filter((node) => controllers.some(({ spec }) => spec?.nodeName === node));
  return [...new Set([...first, temporalNode, ...others])];
}

/** Keeps a match and a player of each DDNet workload on the node, at most until the action ends. The players leave no later than the match ends. */
async function withMatchOn(world: World, node: string, action: (match: HeldMatch) => Promise<void>): Promise<void> {
  const [match, ...sessions] = await withoutNodes(world, listOtherNodes(world, node), () =>
    Promise.all([world.matches.hold(node), world.ddnetPlayers.hold(node), world.guardedPlayers.hold(node)]),
  );
  const occupied = sessions.map(({ pod }) => pod).join(' and ');
  world.log(`on ${node}, the long match runs in ${match.pod}, and players stay in ${occupied}`);
  const endIn = (milliseconds: number): void => {
    match.endIn(milliseconds);
    for (const session of sessions) session.endIn(Math.min(milliseconds, LONG_SESSION_MS));
  };
  await action({ ...match, endIn }).finally(() => endIn(0));
}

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
