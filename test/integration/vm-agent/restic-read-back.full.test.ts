/** A backup succeeds only if it can be restored, even if the data that it shares with earlier ones is damaged. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { TIME_LIMITS } from '../../../apps/restic/stall.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { alterByte } from '../../support/s3.ts';
import {
  createDirectories,
  createDisk,
  createFile,
  DISK_BYTES,
  isSameFile,
  RESTIC_PREREQUISITES,
  succeeded,
  TestRepository,
  useRestic,
  wrapRestic,
} from './restic-repository.ts';

/** One backup. `pack` has data of its disk. */
async function prepare() {
  const repository = await TestRepository.create();
  const files = { 'root.qcow2': await createDisk() };
  const first = await repository.backUp(files);
  let pack = '';
  for (const key of repository.objects('data')) if ((await repository.read(key)).length > DISK_BYTES / 8) pack = key;
  return { repository, files, first, pack };
}

type Prepared = Awaited<ReturnType<typeof prepare>>;

async function expectRestorable({ repository, files }: Prepared, snapshot: string) {
  const directories = createDirectories();
  succeeded(await repository.restore(snapshot, directories));
  expect(isSameFile(join(directories.state, 'root.qcow2'), files['root.qcow2'])).toBe(true);
}

const DAMAGES: Record<string, (prepared: Prepared) => Promise<unknown>> = {
  'expired data': ({ repository }) => Promise.all(repository.objects('data').map((key) => repository.delete(key))),
  'a truncated pack': ({ repository, pack }) => repository.alter(pack, (data) => data.subarray(0, data.length >> 1)),
  'an altered index': ({ repository }) => repository.alter(repository.objects('index')[0]!, alterByte),
};
const FAILED = { state: 'failed', reason: 'RepositoryDamaged', hasMetDamage: true };

describeWith(RESTIC_PREREQUISITES, 'reading a backup back', () => {
  useRestic();

  test.each(Object.keys(DAMAGES))('a backup repairs %s', async (damage) => {
    const prepared = await prepare();
    const { repository, files } = prepared;
    await DAMAGES[damage]!(prepared);
    const { snapshot, hasMetDamage } = succeeded(await repository.tryBackup(files));
    expect(hasMetDamage).toBe(true);
    await expectRestorable(prepared, snapshot!.id);
    expect([repository.objects('snapshots').length, repository.objects('locks')]).toEqual([2, []]);
  });

  test('backups that meet the same damage at once all succeed', async () => {
    const prepared = await prepare();
    const { repository, files, pack } = prepared;
    await repository.delete(pack);
    const limits = { ...TIME_LIMITS, openMs: TIME_LIMITS.stallMs };
    const ids = await Promise.all(['web', 'mail'].map((name) => repository.backUp(files, { vm: { name }, limits })));
    for (const id of ids) await expectRestorable(prepared, id);
  });

  test('an altered pack fails only the backups that need it, until a verification', async () => {
    const prepared = await prepare();
    const { repository, files, first, pack } = prepared;
    await repository.alter(pack, alterByte);
    expect(await repository.tryBackup(files)).toMatchObject(FAILED);
    expect(repository.objects('snapshots')).toEqual([`snapshots/${first}`]);
    expect(succeeded(await repository.tryBackup({ 'root.qcow2': createFile('other') })).hasMetDamage).toBeUndefined();
    expect(await repository.maintain([first], { verify: true })).toMatchObject({ damaged: [first] });
    await expectRestorable(prepared, await repository.backUp(files));
  });

  test('beside another backup nothing is repaired, and maintenance removes the drafts', async () => {
    const { repository, files, first, pack } = await prepare();
    await repository.delete(pack);
    const other = await repository.lockAs('laptop', 'backup', await createDisk());
    other.kill('SIGSTOP');
    const index = repository.objects('index');
    expect(await repository.tryBackup(files)).toMatchObject(FAILED);
    expect(repository.objects('index')).toEqual(expect.arrayContaining(index));
    const intact = await repository.backUp({ 'root.qcow2': createFile('other') });
    expect(await repository.list({ known: [first] })).toMatchObject({ added: [{ id: intact }], unreadable: [] });
    expect(repository.objects('snapshots')).toHaveLength(5);
    other.kill('SIGKILL');
    await once(other, 'exit');
    const listing = await repository.maintain([intact], { endedHostPrefix: 'laptop', forget: [first], prune: true });
    expect(listing.maintenanceError).toBeUndefined();
    expect(repository.objects('snapshots')).toEqual([`snapshots/${intact}`]);
  });

  test('a pod that ends or stalls while it reads back leaves no backup', async () => {
    const repository = await TestRepository.create();
    const files = { 'root.qcow2': await createDisk() };
    const hangAtDump = async (act: (limits: typeof TIME_LIMITS, stopped: AbortController) => void) => {
      const marker = `${createFile('')}.reading`;
      const program = wrapRestic(`[ "$3" != dump ] || { touch ${marker}; exec sleep infinity; }; exec "$restic" "$@"`);
      const [limits, stopped] = [{ ...TIME_LIMITS }, new AbortController()];
      const report = repository.tryBackup(files, { program, limits, signal: stopped.signal });
      await eventually('the draft is being read', () => existsSync(marker));
      act(limits, stopped);
      return (await report).reason;
    };
    expect(await hangAtDump((_, stopped) => stopped.abort())).toBe('Interrupted');
    expect(repository.objects('snapshots')).toHaveLength(1);
    expect(await hangAtDump((limits) => Object.assign(limits, { stallMs: 1000 }))).toBe('Stalled');
    expect(await repository.list()).toMatchObject({ total: 0, added: [], unreadable: [] });
  });
});
