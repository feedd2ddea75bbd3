/** A claim's files come back exactly, or the restore says why not. */
import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  linkSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../../tools/devstack/run.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { alterByte } from '../../support/s3.ts';
import {
  createDirectories,
  createFile,
  RESTIC_PREREQUISITES,
  succeeded,
  TestRepository,
  useRestic,
} from '../vm-agent/restic-repository.ts';
import { mountSmallStorage } from '../vm-agent/small-storage.ts';
import { TestWorld } from './test-world.ts';

const MIB = 2 ** 20;
const USER = 4321;

describeWith(RESTIC_PREREQUISITES, 'restoring a world', () => {
  useRestic();

  test('brings back every kind of file, and deletes all others but lost+found', async () => {
    const repository = await TestRepository.create();
    const world = new TestWorld(repository).write({ 'lost+found/1': 'not saved' });
    const at = (name: string) => join(world.path, name);
    const empty = await world.backUp();
    world.write({
      'region/r.0': randomBytes(MIB),
      'new\nline': '',
      '[a]*?': 'x',
      '-rf': 'x',
      'a/lost+found/b': 'x',
      level: 'one',
      sparse: '',
    });
    writeFileSync(Buffer.from(at('caf\xe9'), 'latin1'), 'not UTF-8');
    mkdirSync(at('empty'));
    symlinkSync('/nowhere', at('link'));
    linkSync(at('region/r.0'), at('hard'));
    truncateSync(at('sparse'), 64 * MIB);
    await run('mkfifo', [at('console')]);
    utimesSync(at('level'), 1000, 1000);
    for (const name of ['level', '.']) {
      chownSync(at(name), USER, USER);
      chmodSync(at(name), 0o2750);
    }
    const saved = world.describe();
    const snapshot = await world.backUp({ parent: empty, trustsParent: true });

    rmSync(at('region'), { recursive: true });
    rmSync(at('-rf'));
    world.write({ level: 'two', region: 'was a folder', '-rf/was': 'a file', 'extra/file': 'x', 'empty/file': 'x' });
    writeFileSync(Buffer.from(at('\xff'), 'latin1'), 'extra');
    utimesSync(at('level'), 1000, 1000);
    succeeded(await world.restore(snapshot));
    expect(world.describe()).toEqual(saved);

    const copy = new TestWorld(repository);
    succeeded(await copy.restore(snapshot));
    expect(copy.describe()).toEqual({ ...saved, '/lost+found': undefined, '/lost+found/1': undefined });
    expect(statSync(join(copy.path, 'sparse')).blocks).toBeLessThan(100);
    expect(statSync(copy.path)).toMatchObject({ uid: USER, gid: USER, mode: 0o42750 });

    succeeded(await world.restore(empty));
    expect(Object.keys(world.describe())).toEqual(['/lost+found', '/lost+found/1']);
  });

  test('finds other content of the same size and time, beside an exclusive lock', async () => {
    const repository = await TestRepository.create();
    const world = new TestWorld(repository).write({ level: 'one', data: randomBytes(MIB) });
    utimesSync(join(world.path, 'level'), 1000, 1000);
    const [saved, snapshot] = [world.describe(), await world.backUp()];
    utimesSync(join(world.write({ level: 'two' }).path, 'level'), 1000, 1000);
    await repository.lockAs('laptop', 'check', '--read-data');
    succeeded(await world.restore(snapshot));
    expect(world.describe()).toEqual(saved);
  });

  test("works for a user whose group may write to the volume, also over root's files", async () => {
    const world = new TestWorld(await TestRepository.create(), { user: USER }).write({
      'saves/level': 'one',
      'fixed/rules': 'one',
    });
    const at = (name: string) => join(world.path, name);
    await run('chown', ['-R', `${USER}:${USER}`, world.path]);
    chmodSync(at('saves/level'), 0o600);
    chmodSync(at('fixed'), 0o555);
    chmodSync(join(world.write({ 'lost+found/1': 'x' }).path, 'lost+found'), 0o700);
    chownSync(world.path, 0, USER);
    chmodSync(world.path, 0o2775);
    const [saved, snapshot] = [world.describe(), await world.backUp()];
    world.write({ 'saves/level': 'two', 'fixed/extra': 'x' });
    chownSync(at('saves/level'), 0, 0);
    succeeded(await world.restore(snapshot));
    expect(world.describe()).toEqual(saved);

    world.write({ 'of-root/file': 'x' });
    expect(await world.restore(snapshot)).toMatchObject({
      reason: 'RestoreFailed',
      message: expect.stringContaining('of-root'),
    });
  });

  test('makes room on a full volume, and says if that is too small', async () => {
    const repository = await TestRepository.create();
    const source = new TestWorld(repository).write({ level: randomBytes(10 * MIB) });
    const [saved, fitting] = [source.describe(), await source.backUp()];
    const tooLarge = await source.write({ more: randomBytes(10 * MIB) }).backUp();
    const world = new TestWorld(repository, { temporary: await mountSmallStorage(16) }).write({
      log: randomBytes(15 * MIB),
    });
    expect(await world.restore(tooLarge)).toMatchObject({ reason: 'NoSpace' });
    succeeded(await world.restore(fitting));
    expect(world.describe()).toEqual(saved);
  });

  test('changes nothing if a folder of the snapshot is lost', async () => {
    const repository = await TestRepository.create();
    const world = new TestWorld(repository).write({ 'region/r.0': 'one' });
    const parent = await world.backUp();
    const packs = repository.objects('data');
    const snapshot = await world.write({ level: 'one' }).backUp({ parent });
    for (const pack of packs) await repository.delete(pack);
    const present = world.write({ level: 'two' }).describe();
    expect(await world.restore(snapshot)).toMatchObject({ reason: 'Damaged' });
    expect(world.describe()).toEqual(present);
  });

  test("changes nothing for a missing snapshot or a VM's, and reports damage", async () => {
    const repository = await TestRepository.create();
    const snapshot = await new TestWorld(repository).write({ level: randomBytes(MIB) }).backUp();
    const packs = repository.objects('data');
    const world = new TestWorld(repository).write({ kept: 'x' });
    expect(await world.restore('a'.repeat(64))).toMatchObject({ reason: 'SnapshotMissing' });
    expect(await world.restore(await repository.backUp({ 'root.qcow2': createFile('disk') }))).toMatchObject({
      reason: 'SnapshotMismatch',
    });
    expect(await repository.restore(snapshot, createDirectories())).toMatchObject({ reason: 'SnapshotMismatch' });
    expect(readdirSync(world.path)).toEqual(['kept']);
    for (const pack of packs) if ((await repository.read(pack)).length > MIB) await repository.alter(pack, alterByte);
    expect(await world.restore(snapshot)).toMatchObject({ reason: 'Damaged' });
  });
});
