/** Listings in batches, and retention. */

import { expect, test } from 'vitest';
import { describeWith } from '../../support/prerequisites.ts';
import { createFile, RESTIC_PREREQUISITES, retentionOf, TestRepository, UUID, useRestic } from './restic-repository.ts';

describeWith(RESTIC_PREREQUISITES, 'the List task', () => {
  useRestic();
  const backUp = (repository: TestRepository, day: number, vm = {}, record: object = { schedule: 'nightly' }) =>
    repository.backUp({ 'root.qcow2': createFile(`day ${day}`) }, { takenAt: `2026-03-0${day}T04:00:00Z`, vm, record });

  test("batches begin with each VM's newest backup, and end despite unreadable records", async () => {
    const repository = await TestRepository.create();
    const manifest = 'x'.repeat(80_000);
    const web = await backUp(repository, 1, { manifest, name: 'web' });
    const older = await backUp(repository, 2, { manifest });
    const newer = await backUp(repository, 3, { manifest });
    await repository.restic(['backup', '--tag=holdfast', '--stdin', '--stdin-filename=record.json'], '{"version":2}');
    await repository.restic(['backup', '--tag=holdfast', '--stdin'], 'no record');
    await repository.restic(['backup', '--stdin'], 'of another program');
    expect(await repository.list()).toMatchObject({ total: 5, added: [{ id: newer }, { id: web }], hasMore: true });
    const rest = await repository.list({ known: [newer, web] });
    expect(rest).toMatchObject({ added: [{ id: older }], hasMore: false });
    expect(rest.unreadable).toHaveLength(2);
  });

  test('retention removes only unprotected backups of its schedule, namespace and VMs', async () => {
    const repository = await TestRepository.create();
    const beingRestored = await backUp(repository, 2);
    const expired = await backUp(repository, 3);
    const known = [
      ...[beingRestored, expired, await backUp(repository, 4)],
      await backUp(repository, 1, { uuid: 'earlier-vm' }),
      await backUp(repository, 1, { uuid: 'of-another-cluster' }),
      await backUp(repository, 2, { uuid: 'of-another-cluster' }),
      await backUp(repository, 1, {}, {}),
      await backUp(repository, 1, { namespace: 'team-b' }),
      await backUp(repository, 2, { namespace: 'team-b' }),
    ];
    const rule = (keep: object, schedule = 'nightly') => ({
      namespace: 'team',
      schedule,
      uuids: [UUID, 'earlier-vm'],
      keep,
    });
    const [objects, packs] = [repository.objects(), repository.objects('data')];
    const idle = await repository.maintain(known, {
      ownRetention: retentionOf([rule({}), rule({ last: 1 }, 'unused')]),
    });
    expect(idle.maintenanceError).toBeUndefined();
    expect(repository.objects()).toEqual(objects);
    const gone = 'a'.repeat(64);
    const listing = await repository.maintain(known, {
      ownRetention: retentionOf([rule({ daily: 1 })]),
      protect: [beingRestored],
      forget: [gone],
    });
    expect(listing).toMatchObject({ total: 8, forgotten: [gone, expired], missing: [], maintenanceError: undefined });
    expect(repository.objects('data').length).toBeLessThan(packs.length);
  });
});
