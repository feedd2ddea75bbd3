/** Causes each kind of harm on purpose, to show that its counter can fail. */

import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { WITHOUT_HOOK_ANNOTATION } from '../../../core/pods/stop-commands.ts';
import { podSelectorOf } from '../../../crds/api.ts';
import type { Commands } from '../../../test/support/commands.ts';
import { deletePods } from '../../../test/support/delete-pods.ts';
import { GAME_PORTS } from '../../devstack/arena/client.ts';
import { PATIENCE_MS } from '../clients/client.ts';
import { SYSTEM } from '../installation.ts';
import { LONG_MATCH_MS } from '../load.ts';
import { SHARDS, SHOP } from '../manifests.ts';
import { LAG_MS } from '../observations.ts';
import type { RehearsalEvent } from './event.ts';
import { revert } from './versions.ts';

const OVER_A_MINUTE_MS = 65_000;

const sabotage = (
  counter: NonNullable<RehearsalEvent['mustShow']>,
  summary: string,
  run: RehearsalEvent['run'],
): RehearsalEvent => ({
  name: `harm-${counter}`,
  summary,
  run,
  mustShow: counter,
});

async function forceOut(user: Commands, pod: string): Promise<void> {
  await user.kubectl('annotate', 'pod', pod, `${WITHOUT_HOOK_ANNOTATION}=true`);
  await deletePods(user, pod);
}

export const SABOTAGE: readonly RehearsalEvent[] = [
  sabotage('matches', 'the server of a long match is deleted after a minute', async ({ developer, matches }) => {
    const match = await matches.hold();
    match.endIn(LONG_MATCH_MS);
    await delay(OVER_A_MINUTE_MS);
    await forceOut(developer, match.pod);
  }),
  sabotage('claims', 'the fleet has no buffer for a while', async ({ developer, applications: { fleet } }) => {
    await developer.kubectl('scale', fleet.target, '--replicas=0');
    await delay(3 * PATIENCE_MS);
    await fleet.deploy(fleet.version, '--force-conflicts');
  }),
  sabotage('players', 'a shard is deleted without its hook', async ({ developer }) => {
    await forceOut(developer, `${SHARDS[1]}-0`);
  }),
  sabotage('joins', 'a shard admits nobody for a while', async ({ stack, admin, developer, ledger }) => {
    const since = Date.now();
    const pod = `${SHARDS[1]}-0`;
    const url = `http://${(await developer.get('pod', pod)).status.podIP}:${GAME_PORTS.admin}/drain`;
    const curl = ['curl', '--silent', '--show-error', '--fail', '--noproxy', '*', '--request', 'POST', url];
    await admin.exec(join(stack.dir, 'bin', 'in-cluster'), curl);
    await delay(PATIENCE_MS);
    // The deletion that repairs the shard also fails joins, so it must not be what the counter shows.
    const isCounted = ledger.harmsBetween(since, Date.now()).some(({ counter }) => counter === 'joins');
    await forceOut(developer, pod);
    if (!isCounted) throw new Error('no join failed while the shard was running and admitted nobody');
  }),
  sabotage('ddnet', 'a DDNet server is deleted while somebody plays', async ({ developer, ddnetPlayers }) => {
    await forceOut(developer, (await ddnetPlayers.hold()).pod);
  }),
  sabotage('guarded', 'the guarded server is deleted while somebody plays', async ({ developer, guardedPlayers }) => {
    await forceOut(developer, (await guardedPlayers.hold()).pod);
  }),
  sabotage('requests', 'the route is missing for a while', async ({ developer, applications: { shop } }) => {
    await developer.kubectl('delete', `httproute/${SHOP}`);
    await delay(PATIENCE_MS);
    await shop.deploy(shop.version);
  }),
  sabotage('writes', 'a record is overwritten in the guest', async ({ guests }) => {
    await guests.db.run(
      'for file in /data/writes/*; do dd if=/dev/zero of=$file bs=4096 count=1 conv=notrunc,fsync; done',
    );
  }),
  sabotage('disks', 'the stopped VM is deleted, and created again with a new disk', async ({ guests }) => {
    await guests.archive.delete();
    await guests.create(guests.archive);
  }),
  sabotage('reboots', 'the running VM is reset', async ({ developer, guests: { db } }) => {
    const bootId = await db.bootId();
    await developer.holdfast('vm', 'restart', db.name, '--hard');
    await db.waitForBoot(bootId);
  }),
  sabotage('downtime', 'the running VM is stopped for a while', async ({ developer, guests: { db } }) => {
    await developer.holdfast('vm', 'stop', db.name, '--timeout=300');
    await delay(PATIENCE_MS);
    await developer.holdfast('vm', 'start', db.name);
  }),
  sabotage('status', 'a shard is lost while no controller runs, and nobody may read the Lease', async ({ admin }) => {
    const setReaders = (name: string): Promise<string> => {
      const patch = JSON.stringify({ subjects: [{ kind: 'Group', name }] });
      return admin.kubectl('patch', 'clusterrolebinding/holdfast-lease-reader', '--type=merge', `--patch=${patch}`);
    };
    await setReaders('nobody');
    await admin.kubectl('scale', 'deployment/holdfast', SYSTEM, '--replicas=0');
    try {
      await admin.kubectl(
        'wait',
        'pods',
        SYSTEM,
        `--selector=${podSelectorOf('controller')}`,
        '--for=delete',
        '--timeout=5m',
      );
      await forceOut(admin, `${SHARDS[1]}-0`);
      await delay(PATIENCE_MS + 2 * LAG_MS);
    } finally {
      await admin.kubectl('scale', 'deployment/holdfast', SYSTEM, '--replicas=2');
      await setReaders('system:authenticated');
    }
  }),
  sabotage('help', 'a revert conflicts with a manual edit', async (context) => {
    const { fleet } = context.applications;
    await context.developer.kubectl('scale', fleet.target, '--replicas=5');
    await revert(context, fleet, fleet.version, []);
  }),
];
