/** VMs with backups in the repository `offsite`. No restic pod runs, so the test writes its listing. */
import { REPOSITORY_LABEL, REQUIRED_KEYS, RESTIC_REPORT_ANNOTATION } from '../../../core/restic/protocol.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { eventually } from '../../support/eventually.ts';
import { offsite, snapshotOf } from '../../support/fixtures/backup-schedules.ts';
import { SIZED } from '../compute-node/backup-fixture.ts';
import type { ControlPlane } from '../compute-node/fixture.ts';

/** `takenAtMs` has the time of each VM's backup. A VM's label `app` is its name. */
export async function createBackedUpVms(plane: ControlPlane, takenAtMs: Record<string, number>): Promise<void> {
  const { id: _, vm, ...content } = snapshotOf();
  const added = await Promise.all(
    Object.entries(takenAtMs).map(async ([name, atMs], index) => {
      await plane.createVm(name, SIZED);
      await plane.kubectl('label', `computenode/${name}`, `app=${name}`);
      const { uuid } = await plane.whenStatus(name, { phase: 'Running' });
      const takenAt = new Date(atMs).toISOString();
      const record = { ...content, version: 1, vm: { ...vm, name, uuid }, takenAt, backup: name, attempt: name };
      return { id: String(index).repeat(64), record };
    }),
  );
  const stringData = Object.fromEntries(REQUIRED_KEYS.map((key) => [key, 'unused']));
  await plane.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'offsite' }, stringData });
  await plane.apply({ ...offsite(), metadata: { name: 'offsite' } });
  const nothing = { hasMore: false, unreadable: [], missing: [], forgotten: [] };
  const listing = { repositoryId: 'b'.repeat(64), total: added.length, added, ...nothing };
  const annotations = { [RESTIC_REPORT_ANNOTATION]: JSON.stringify({ state: 'succeeded', listing }) };
  const pod = await eventually(
    'the repository is being listed',
    async () => (await plane.client.list(pods, { labelSelector: REPOSITORY_LABEL })).items[0],
  );
  await plane.client.patch(pods, pod.metadata, mergePatch({}, { metadata: { annotations } }));
  await plane.waitFor('computebackuprepository/offsite', 'Ready');
}
