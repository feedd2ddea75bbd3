/** Drains and deletes nodes, while a long match runs on one of them. */
import { activeMigration } from '../../../core/compute-node/migration/record.ts';
import { formatErrorLine } from '../../../core/errors.ts';
import type { HeldMatch } from '../clients/matches.ts';
import { LONG_MATCH_MS } from '../load.ts';
import type { EventContext } from './event.ts';

/** Above the length of a match, as the guide asks. Managed clusters wait for 15 minutes or more. */
const DRAIN_TIMEOUT_MS = LONG_MATCH_MS + 60_000;
const FLAGS = ['--force', '--ignore-daemonsets', '--delete-emptydir-data', `--timeout=${DRAIN_TIMEOUT_MS}ms`];

/** Drains the nodes in turn. The match ends `LONG_MATCH_MS` after its node's drain began. @throws Error if that drain ends sooner. */
export async function drainAndDelete(context: EventContext, nodes: readonly string[], match: HeldMatch): Promise<void> {
  const { stack, admin, log } = context;
  let waitedMs = 0;
  for (const node of nodes) {
    const startedAt = Date.now();
    log(`draining ${node}`);
    if (node === match.node) match.endIn(LONG_MATCH_MS);
    await drain(context, node);
    if (node === match.node) waitedMs = Date.now() - startedAt;
    await stack.realCluster().powerOff(node);
    await admin.kubectl('delete', 'node', node);
    log(`deleted ${node}`);
  }
  if (waitedMs < LONG_MATCH_MS)
    throw new Error(`the drain of ${match.node} waited only ${Math.round(waitedMs / 1000)} s for the long match`);
}

/** A drain that times out stops the upgrade, as on EKS and AKS, until a person repeats it. Nobody helps earlier. */
async function drain(context: EventContext, node: string): Promise<void> {
  const { admin, log, recordHelp } = context;
  try {
    await admin.kubectl('drain', node, ...FLAGS);
  } catch (error) {
    log(`the drain of ${node} has stopped: ${formatErrorLine(error)}`);
    await migrateVms(context, node);
    recordHelp('repeat a drain');
    await admin.kubectl('drain', node, ...FLAGS);
  }
}

async function migrateVms({ developer, guests, recordHelp }: EventContext, node: string): Promise<void> {
  for (const name of ['db', 'archive'] as const) {
    if ((await guests[name].pod().catch(() => undefined))?.spec?.nodeName !== node) continue;
    if (activeMigration(await developer.get(`computenode/${name}`)) !== undefined) continue;
    recordHelp(`migrate ${name}`);
    await developer.holdfast('vm', 'migrate', name, '--restart', '--timeout=300');
  }
}
