/** The messages of VMs and their backups, with simulated agents. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startReceiver } from '../../support/webhook-receiver.ts';
import { createBackup, createVolume, SIZED } from '../compute-node/backup-fixture.ts';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';
import { notifierIn, receiveEvents, summarize } from './fixture.ts';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane({ nodes: 2 });
});
afterAll(() => plane?.stop());

test('a VM that fits nowhere, a move and a backup are one message each', async () => {
  const receiver = await startReceiver();
  await notifierIn(plane.client, 'default').connect(receiver);
  await plane.createVm('huge', { placement: { nodeName: 'node-9' } });
  await receiveEvents(receiver, 1);

  await plane.createVm('db', { ...SIZED, network: { mode: 'User' } });
  await plane.whenStatus('db', { phase: 'Running' });
  await plane.workflow('db').signal('migrate', { by: 'ops' });
  await plane.whenStatus('db', { migration: { phase: 'Completed' } });
  await receiveEvents(receiver, 2);

  await createVolume(plane, 'monday');
  await createBackup(plane, 'monday', 'db');
  expect(summarize(await receiveEvents(receiver, 3))).toEqual([
    'computenode/huge vm.failed NoCapacity',
    'computenode/db vm.completed Migrated',
    'computenodebackup/monday backup.completed Completed',
  ]);
});
