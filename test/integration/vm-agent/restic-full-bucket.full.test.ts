import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { describeWith } from '../../support/prerequisites.ts';
import { createLimitedRepository } from './limited-repository.ts';
import {
  createDirectories,
  createDisk,
  createFile,
  RESTIC_PREREQUISITES,
  succeeded,
  UUID,
  useRestic,
} from './restic-repository.ts';

const MIB = 2 ** 20;

const newFiles = async () => ({ 'root.qcow2': await createDisk() });

/** restic ends a chunk at 64 zero bytes, once the chunk has the minimum size of 512 KiB. */
const createChunk = () => Buffer.concat([randomBytes(MIB / 2 - 64), Buffer.alloc(64)]);

describeWith(RESTIC_PREREQUISITES, 'a full bucket', () => {
  useRestic();

  test("fails a backup with that cause, still restores, and gets room from a schedule's keep", async () => {
    const { repository, leaveRoom } = await createLimitedRepository();
    const nightly = { record: { schedule: 'nightly' } };
    const known = [
      await repository.backUp(await newFiles(), nightly),
      await repository.backUp(await newFiles(), nightly),
    ];
    leaveRoom(MIB);
    const files = await newFiles();
    expect(await repository.tryBackup(files)).toMatchObject({
      reason: 'BucketFull',
      message: expect.stringMatching(/^The bucket is full.*holdfast forget.*Bucket quota exceeded/),
    });
    expect(repository.objects('locks')).toEqual([]);
    succeeded(await repository.restore(known[0]!, createDirectories()));
    const rules = [{ namespace: 'team', schedule: 'nightly', uuids: [UUID], keep: { last: 1 } }];
    expect(await repository.maintain(known, { ownRetention: { rules, clusterUids: [], foreign: [] } })).toMatchObject({
      forgotten: [known[0]],
      maintenanceError: undefined,
    });
    await repository.backUp(files);
  });

  test('is pruned in steps if the data that remains in shared packs does not fit twice', async () => {
    const { repository, bucket, usedBytes, leaveRoom } = await createLimitedRepository();
    // About half of each pack stays in use. Larger parts can leave a whole pack unused, and its deletion makes room.
    const parts = Array.from({ length: 256 }, createChunk);
    const old = await repository.backUp({ 'root.qcow2': createFile(Buffer.concat(parts)) });
    const everyOther = parts.filter((_, index) => index % 2 === 0);
    const kept = await repository.backUp({ 'root.qcow2': createFile(Buffer.concat(everyOther)) });
    const prune = () => repository.maintain([old, kept], { forget: [old], prune: true });
    const before = usedBytes();
    leaveRoom(MIB);
    expect(await prune()).toMatchObject({ forgotten: [old], maintenanceError: { reason: 'BucketFull' } });
    expect(usedBytes()).toBeLessThanOrEqual(before);
    leaveRoom(32 * MIB);
    bucket.refusals = 0;
    expect(await prune()).toMatchObject({ maintenanceError: undefined });
    expect(bucket.refusals).toBeGreaterThan(0);
    expect(usedBytes()).toBeLessThan(72 * MIB);
    expect(await repository.maintain([kept], { verify: true })).toMatchObject({ total: 1, damaged: [] });
  });

  test.each(['a higher quota', 'the deletion of unreferenced packs'])(
    'that refuses a lock needs %s',
    async (remedy) => {
      const { repository, leaveRoom, remove } = await createLimitedRepository({ isLate: true });
      const known = [await repository.backUp(await newFiles()), await repository.backUp(await newFiles())];
      leaveRoom(MIB);
      const files = await newFiles();
      expect(await repository.tryBackup(files)).toMatchObject({ reason: 'BucketFull' });
      const forget = () => repository.maintain(known, { forget: [known[0]!], prune: true });
      expect(await forget()).toMatchObject({
        total: 2,
        maintenanceError: { reason: 'BucketFull', message: expect.stringContaining('too full even for the lock') },
      });
      if (remedy === 'a higher quota') leaveRoom(MIB / 16);
      else {
        const output = await repository.restic(['check', '--no-lock', '--verbose']);
        for (const [, id = ''] of output.matchAll(/^pack (\w+): not referenced in any index/gm))
          await remove(`data/${id.slice(0, 2)}/${id}`);
      }
      expect(await forget()).toMatchObject({ forgotten: [known[0]], maintenanceError: undefined });
      await repository.backUp(files);
      succeeded(await repository.restore(known[1]!, createDirectories()));
    },
  );
});
