/** Damaged objects in the bucket: what a restore and a verification make of them. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { describeWith } from '../../support/prerequisites.ts';
import { alterByte } from '../../support/s3.ts';
import {
  createDirectories,
  createDisk,
  DISK_BYTES,
  isSameFile,
  RESTIC_PREREQUISITES,
  retentionOf,
  succeeded,
  TestRepository,
  UUID,
  useRestic,
  wrapRestic,
} from './restic-repository.ts';

const NIGHTLY = { record: { schedule: 'nightly' } };
const KEEP_ONE = [{ namespace: 'team', schedule: 'nightly', uuids: [UUID], keep: { last: 1 } }];

/** Two backups of one VM that share no disk data. `pack` has data of the newer disk. */
async function prepare() {
  const repository = await TestRepository.create();
  const older = await repository.backUp({ 'root.qcow2': await createDisk() }, NIGHTLY);
  const before = repository.objects('data');
  const files = { 'root.qcow2': await createDisk() };
  const newer = await repository.backUp(files, NIGHTLY);
  let pack = '';
  for (const key of repository.objects('data'))
    if (!before.includes(key) && (await repository.read(key)).length > DISK_BYTES / 8) pack = key;
  return { repository, older, newer, files, pack, known: [older, newer] };
}

describeWith(RESTIC_PREREQUISITES, 'a damaged repository', () => {
  useRestic();

  test('an altered byte is never restored, and is reported until a backup has healed it', async () => {
    const { repository, newer, files, pack, known } = await prepare();
    await repository.alter(pack, alterByte);
    const directories = createDirectories();
    expect(await repository.restore(newer, directories)).toMatchObject({ reason: 'Damaged' });
    expect(readdirSync(directories.state)).toEqual([]);
    const found = { damaged: [newer], forgotten: [], maintenanceError: undefined };
    expect(await repository.maintain(known, { verify: true, ownRetention: retentionOf(KEEP_ONE) })).toMatchObject(
      found,
    );
    expect(await repository.maintain(known, { verify: true })).toMatchObject(found);
    known.push(await repository.backUp(files));
    expect(await repository.maintain(known, { verify: true })).toMatchObject({ ...found, damaged: [] });
    succeeded(await repository.restore(newer, directories));
    expect(isSameFile(join(directories.state, 'root.qcow2'), files['root.qcow2'])).toBe(true);
  });

  test('after a deleted pack, retention keeps the last good backup, and the damaged one can be removed', async () => {
    const { repository, newer, pack, known } = await prepare();
    await repository.delete(pack);
    expect(await repository.restore(newer, createDirectories())).toMatchObject({ reason: 'Damaged' });
    expect(await repository.maintain(known, { ownRetention: retentionOf(KEEP_ONE) })).toMatchObject({
      total: 2,
      damaged: undefined,
      maintenanceError: undefined,
    });
    expect(await repository.maintain(known, { verify: true })).toMatchObject({ damaged: [newer] });
    expect(await repository.maintain(known, { forget: [newer], ownRetention: retentionOf(KEEP_ONE) })).toMatchObject({
      forgotten: [newer],
      maintenanceError: undefined,
    });
    await repository.restic(['check']);
  });

  test('a damaged index hides neither a damaged pack nor a damaged snapshot file', async () => {
    const { repository, older, pack, known } = await prepare();
    for (const key of [repository.objects('index')[0]!, `snapshots/${older}`, pack])
      await repository.alter(key, alterByte);
    expect(await repository.maintain(known, { verify: true, prune: true })).toMatchObject({
      damaged: known,
      missing: [],
      maintenanceError: { reason: 'PruneFailed' },
    });
  });

  test('a truncated pack and a damaged list of files are traced to their snapshots', async () => {
    const { repository, pack, known } = await prepare();
    const before = repository.objects('data');
    const third = await repository.backUp({ 'root.qcow2': await createDisk() });
    for (const key of repository.objects('data')) if (!before.includes(key)) await repository.alter(key, alterByte);
    await repository.alter(pack, (content) => content.subarray(0, content.length >> 1));
    const { damaged } = await repository.maintain([...known, third], { verify: true });
    expect(damaged?.toSorted()).toEqual([known[1], third].toSorted());
  });

  test('an error that no snapshot explains is reported, and nothing is removed', async () => {
    const { repository, known } = await prepare();
    const program = wrapRestic(
      `case "$*" in *--read-data*) echo '{"num_errors":1}'; exit 1 ;; esac; exec "$restic" "$@"`,
    );
    const listing = await repository.maintain(
      known,
      { verify: true, ownRetention: retentionOf(KEEP_ONE) },
      { program },
    );
    expect(listing).toMatchObject({ total: 2, damaged: undefined, maintenanceError: { reason: 'VerificationFailed' } });
  });
});
