/** Causes each kind of harm on purpose, to show that its counter can fail. */
import { setTimeout as delay } from 'node:timers/promises';
import { PATIENCE_MS } from '../clients/client.ts';
import type { Counter } from '../harm.ts';
import { FLEET, SHARDS, SHOP } from '../manifests.ts';
import type { RehearsalEvent } from './event.ts';

const sabotage = (counter: Counter, summary: string, run: RehearsalEvent['run']): RehearsalEvent => ({
  name: `harm-${counter}`,
  summary,
  run,
  mustHarm: counter,
});

export const SABOTAGE: readonly RehearsalEvent[] = [
  sabotage('matches', 'the claimed servers are deleted', async ({ developer }) => {
    await developer.kubectl('delete', 'pods', `--selector=app=${FLEET},holdfast.dev/state=claimed`);
  }),
  sabotage('claims', 'the fleet has no buffer for a while', async ({ developer, applications: { fleet } }) => {
    await developer.kubectl('scale', fleet.target, '--replicas=0');
    await delay(3 * PATIENCE_MS);
    await fleet.deploy(fleet.version, '--force-conflicts');
  }),
  sabotage('players', 'a shard is deleted without its hook', async ({ developer }) => {
    await developer.kubectl('delete', `pod/${SHARDS[1]}-0`);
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
  sabotage('disks', 'the stopped VM is deleted, and its manifest applied again', async ({ guests }) => {
    await guests.archive.delete();
    await guests.create(guests.archive);
  }),
];
