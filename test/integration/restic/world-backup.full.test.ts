/** Only a snapshot that has every file, and was read back, becomes the backup of a world. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { worldTasks } from '../../../apps/restic/worlds/tasks.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { alterByte } from '../../support/s3.ts';
import { createLimitedRepository } from '../vm-agent/limited-repository.ts';
import {
  createFile,
  RESTIC_PREREQUISITES,
  retentionOf,
  succeeded,
  TestRepository,
  UUID,
  useRestic,
  wrapRestic,
} from '../vm-agent/restic-repository.ts';
import { TestWorld, WORLD } from './test-world.ts';

const MIB = 2 ** 20;
const DAMAGED = { state: 'failed', reason: 'RepositoryDamaged', hasMetDamage: true };

/** Too many to be simply read back. */
const manyFiles = () => Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`players/${index}`, `${index}`]));

async function alterLargePacks(repository: TestRepository) {
  for (const pack of repository.objects('data'))
    if ((await repository.read(pack)).length > MIB) await repository.alter(pack, alterByte);
}

describeWith(RESTIC_PREREQUISITES, 'backing up a world', () => {
  useRestic();

  test("is listed, verified and expired beside a VM's backup, and maintenance removes its drafts", async () => {
    const repository = await TestRepository.create();
    const world = new TestWorld(repository).write(manyFiles());
    const { snapshot: first } = succeeded(await world.tryBackup({ parent: 'a'.repeat(64), trustsParent: true }));
    const second = await world.write({ level: 'two' }).backUp({ parent: first!.id, trustsParent: true });
    const vm = await repository.backUp({ 'root.qcow2': createFile('disk') });
    expect(first!.record).toMatchObject({ backup: 'monday', world: WORLD });
    const listing = await repository.list({}, { kinds: worldTasks });
    expect(listing).toMatchObject({ total: 3, added: [{ id: vm }, { id: second }, first], unreadable: [] });
    expect(await repository.restic(['dump', '--host=team/survival', 'latest', '/world/level'])).toBe('two');

    const ownRetention = retentionOf([{ namespace: 'team', schedule: 'nightly', uuids: [UUID], keep: { last: 1 } }]);
    expect(
      await repository.maintain([first!.id, second, vm], { ownRetention, prune: true, verify: true }),
    ).toMatchObject({
      forgotten: [first!.id],
      damaged: [],
      maintenanceError: undefined,
    });
    expect(repository.objects('snapshots')).toEqual([second, vm].map((id) => `snapshots/${id}`).sort());
  });

  test('lets the game go on before it reads back, and keeps the files of the copy', async () => {
    const repository = await TestRepository.create();
    const world = new TestWorld(repository).write({ level: 'held' });
    const events = createFile('');
    const snapshot = await world.backUp(
      {},
      {
        program: wrapRestic(`echo "$3" >> ${events}; exec "$restic" "$@"`),
        async publish(json) {
          const { state } = JSON.parse(json);
          writeFileSync(events, `${state}\n`, { flag: 'a' });
          if (state === 'running') world.write({ level: 'later' });
        },
      },
    );
    expect(readFileSync(events, 'utf8')).toMatch(/^staging\n.*backup\n.*running\n.*dump\n/s);
    expect(await repository.restic(['dump', snapshot, '/world/level'])).toBe('held');
  });

  test('succeeds while the game creates and deletes files', async () => {
    const world = new TestWorld(await TestRepository.create()).write(manyFiles());
    let count = 0;
    const game = setInterval(() => {
      rmSync(join(world.path, `temporary/${count - 50}`), { recursive: true, force: true });
      world.write({ [`temporary/${++count}/file`]: randomBytes(10_000) });
    }, 1);
    onTestFinished(() => clearInterval(game));
    succeeded(await world.tryBackup());
  });

  test.each(['backup', 'dump'])('lists nothing if it is killed after restic %s', async (command) => {
    const repository = await TestRepository.create();
    const program = wrapRestic(`"$restic" "$@" || exit; [ "$3" != ${command} ] || kill -9 $$`);
    expect(await new TestWorld(repository).write({ level: 'one' }).tryBackup({}, { program })).toMatchObject({
      state: 'failed',
    });
    expect(repository.objects('snapshots')).toHaveLength(1);
    expect(await repository.list()).toMatchObject({ total: 0, added: [], unreadable: [] });
    expect(await repository.restic(['snapshots', '--json', '--host=team/survival'])).toMatch(/^\[]/);
  });

  test('names a file that only its owner can read, and lists nothing', async () => {
    const repository = await TestRepository.create();
    const world = new TestWorld(repository, { user: 4321 }).write({ level: 'one', 'config/secret': 'x' });
    chmodSync(join(world.path, 'config/secret'), 0o600);
    expect(await world.tryBackup()).toMatchObject({
      reason: 'FilesUnreadable',
      message: expect.stringMatching(/^"\/config\/secret" of the claim cannot be read as user 4321\..*runAsUser/),
    });
    expect(await repository.list()).toMatchObject({ total: 0, added: [] });
  });

  test('reads back the changed files of a trusted parent, and otherwise all', async () => {
    const repository = await TestRepository.create();
    const level = randomBytes(2 * MIB);
    const world = new TestWorld(repository).write({ ...manyFiles(), level });
    const parent = await world.backUp();
    await alterLargePacks(repository);
    await world.write({ 'new\n[folder]*/file': 'x' }).backUp({ parent, trustsParent: true });
    expect(await world.tryBackup({ parent })).toMatchObject(DAMAGED);
    // restic does not upload the copy, because its index has that data.
    expect(await world.write({ 'new\n[folder]*/copy': level }).tryBackup({ parent, trustsParent: true })).toMatchObject(
      DAMAGED,
    );
    expect(await repository.list()).toMatchObject({ total: 2 });
  });

  test('reports a parent whose data the bucket has lost as damage', async () => {
    const repository = await TestRepository.create();
    const world = new TestWorld(repository).write(manyFiles());
    const parent = await world.backUp();
    for (const pack of repository.objects('data')) await repository.delete(pack);
    expect(await world.tryBackup({ parent, trustsParent: true })).toMatchObject(DAMAGED);
  });

  test('removes the exclusive lock of a program that has ended', async () => {
    const repository = await TestRepository.create();
    const world = new TestWorld(repository).write({ level: randomBytes(MIB) });
    await world.backUp();
    const check = await repository.lockAs(hostname(), 'check', '--read-data');
    expect(await world.tryBackup()).toMatchObject({ reason: 'RepositoryLocked' });
    check.kill('SIGKILL');
    await once(check, 'close');
    await world.backUp();
  });

  test('says that the bucket is full, or the password wrong', async () => {
    const { repository, leaveRoom } = await createLimitedRepository();
    const world = new TestWorld(repository).write({ level: randomBytes(2 * MIB) });
    expect(await world.tryBackup({}, { secret: { RESTIC_PASSWORD: 'wrong' } })).toMatchObject({
      reason: 'WrongPassword',
    });
    leaveRoom(MIB);
    expect(await world.tryBackup()).toMatchObject({ reason: 'BucketFull' });
    expect(await repository.list()).toMatchObject({ total: 0 });
  });
});
