/** The commands for worlds, as a user with `edit` and `holdfast-backup-author`. The tests play the controller. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { WORLD_ANNOTATION } from '../../../core/backups/worlds/observation.ts';
import { LOCK_LABEL } from '../../../crds/api.ts';
import { type Commands, commandsFor, ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { backupAt } from '../../support/fixtures/backup-schedules.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { createUser, type User } from '../dashboard/browser-fixture.ts';
import { AUTHOR, WorldCluster } from './world-fixture.ts';

const SERVER: [string, string] = ['Deployment/gone', 'gone-v1'];

let cluster: WorldCluster;
let user: User;
let author: Commands;

const holdfast = (line: string) => author.holdfast(...line.split(' '));
const imageOf = async (name: string) =>
  (await cluster.admin.get(`gamestatefulset/${name}`)).spec.template.spec.containers[0].image;

/** Ends the open restores of the claims with this prefix, once `count` exist. */
async function endRestores(claim: string, count: number, restore: object = { phase: 'Completed' }): Promise<string[]> {
  const read = async () => (await cluster.listRestores(claim)).filter(({ status }) => !status?.restore);
  const open = await eventually('the restores exist', read, { until: ({ length }) => length === count });
  for (const { metadata, spec } of open) {
    const { status } = await cluster.admin.get(`computenodebackup/${spec.restore?.backup}`);
    const snapshot = { ...status.snapshot, takenAt: new Date().toISOString() };
    await cluster.setStatus(`computenodebackup/${metadata.name}`, { ...status, snapshot, reason: null, restore });
  }
  return open.map(({ metadata }) => metadata.name);
}

beforeAll(async () => {
  cluster = await WorldCluster.start();
  user = await createUser(cluster.stack, 'ada', AUTHOR);
  author = commandsFor({ ...cluster.stack.env, KUBECONFIG: user.kubeconfig }, NAMESPACE);
  await cluster.createCanary('arena', [0, 1, 2]);
  await cluster.createClaim('reused');
  await cluster.createBackup('earlier', 5, SERVER, { name: 'reused' });
  await cluster.createBackup('foreign', 5, SERVER, { name: 'far', namespace: 'other' });
  await cluster.admin.apply({ ...backupAt(''), metadata: { name: 'of-vm' } });
});
afterAll(() => cluster?.stack.stop());

test.each([
  ['restore of-vm', 'use holdfast vm restore of-vm'],
  ['restore earlier', 'add --claim reused'],
  ['restore foreign', 'is of the namespace other'],
  ['restore foreign --claim Far', '--claim is "Far"'],
  ['restore arena-0-v1 --repository typo', '--repository is "typo"'],
  ['restore arena-0-v1', 'To restore it, add --yes'],
  ['rollback gsts/arena --with-worlds', 'To roll back, add --yes'],
  ['rollback gsts/arena', '--with-worlds --to-revision arena-v1'],
  ['rollback guard/world', 'add --with-worlds'],
  ['rollback deploy/world --with-worlds', 'does not apply to a Deployment'],
  ['backup typo', 'There is no persistentvolumeclaim/typo'],
  ['unlock reused', 'No claim reused is locked'],
])('%s is refused', async (line, message) => {
  await expect(holdfast(line)).rejects.toThrow(message);
  expect(await cluster.listRestores('')).toEqual([]);
});

test('a restore outlasts Ctrl-C, is followed again, and after a failure is unlocked only with a warning', async () => {
  const args = [
    'apps/cli/main.ts',
    'restore',
    'arena-0-v1',
    '--yes',
    '--reason=griefed',
    '--kubeconfig',
    user.kubeconfig,
  ];
  const child = spawn(process.execPath, args, { cwd: ROOT });
  onTestFinished(() => void child.kill());
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
  });
  await expect.poll(() => output).toContain('data-arena-0: backup Pending');
  expect(output).toMatch(/Up to 3\dm of play is lost.*\nThese servers stop once they are empty: arena-0\./);
  child.kill('SIGINT');
  const [errors, [code]] = await Promise.all([text(child.stderr), once(child, 'exit')]);
  expect([errors, code]).toEqual([expect.stringContaining('It goes on without this command'), 130]);
  await expect(holdfast('restore arena-0-v1 --timeout 1ms')).rejects.toThrow(/is under way.*The time is up/s);
  expect(await cluster.listRestores('data-arena-0')).toMatchObject([
    { metadata: { labels: { [LOCK_LABEL]: 'all' } }, spec: { stop: { user: user.name, reason: 'griefed' } } },
  ]);
  await endRestores('data-arena-0', 1, { phase: 'Failed' });

  const failed = holdfast('restore arena-0-v1 --yes').catch(String);
  const failure = { phase: 'Failed', message: 'The disk is full', startedAt: new Date().toISOString() };
  const [name] = await endRestores('data-arena-0', 1, failure);
  expect(await failed).toMatch(
    new RegExp(`The disk is full.*half restored.*holdfast restore ${name}.*To try again`, 's'),
  );
  expect(await holdfast('get backups')).toMatch(new RegExp(`^${name} +data-arena-0 .* Failed +all`, 'm'));
  await expect(holdfast('unlock data-arena-0')).rejects.toThrow('may destroy the world');
  await holdfast('unlock data-arena-0 --yes');
  expect(await cluster.admin.kubectl('get', 'computenodebackups', '-oname', '-l', LOCK_LABEL)).toBe('');
});

test('a lost claim continues its world, and a copy does not', async () => {
  await cluster.createBackup('lost', 5, SERVER, { name: 'lost', labels: { app: 'lost' }, storageClassName: 'slow' });
  const result = holdfast('restore lost --yes');
  const [name] = await endRestores('lost', 1);
  expect(await result).toContain(`To undo it: holdfast restore ${name} -n ${NAMESPACE}`);
  const [claim, restore] = await Promise.all([
    cluster.admin.get('pvc/lost'),
    cluster.admin.get(`computenodebackup/${name}`),
  ]);
  expect(claim).toMatchObject({
    metadata: { labels: { app: 'lost' }, annotations: { [WORLD_ANNOTATION]: 'first' } },
    spec: { storageClassName: 'slow' },
  });
  expect(restore.spec.restore).toEqual({ backup: 'lost', skipBackup: true });
  const copy = 'c'.repeat(70);
  await holdfast(`restore lost --claim ${copy} --storage-class fast --yes --no-wait`);
  const { metadata, spec } = await cluster.admin.get(`pvc/${copy}`);
  expect([metadata.labels, metadata.annotations, spec.storageClassName]).toEqual([undefined, undefined, 'fast']);
});

test('a claim is backed up to the only repository, and the backup is forgotten', async () => {
  const [object = ''] = (await holdfast('backup reused --no-wait')).split(' ');
  expect((await cluster.admin.get(object)).spec).toEqual({ claim: 'reused', repository: 'offsite' });
  expect(await holdfast('forget earlier --no-wait')).toContain(`has the claim ${NAMESPACE}/reused`);
  await expect(holdfast('restore earlier --claim reused')).rejects.toThrow('cannot be restored');
});

test('a rollback locks nothing unless every world has a backup, and the user may change the workload', async () => {
  await cluster.createCanary('gaps', [1]);
  await expect(holdfast('rollback gsts/gaps --with-worlds --yes')).rejects.toThrow(/newer one ran: data-gaps-2\./);
  const roles = AUTHOR.roles.filter((role) => role !== 'holdfast-edit');
  const { kubeconfig } = await createUser(cluster.stack, 'bob', { ...AUTHOR, roles });
  await expect(holdfast(`rollback gsts/arena --with-worlds --yes --kubeconfig ${kubeconfig}`)).rejects.toThrow(
    'was not rolled back',
  );
  expect([...(await cluster.listRestores('data-gaps')), ...(await cluster.listRestores('data-arena-1'))]).toEqual([]);
});

test("a rollback restores only the canary's worlds, and a second run continues it", async () => {
  await cluster.createCanary('shard', [0, 1, 2]);
  expect(await holdfast('rollback gsts/shard --with-worlds --dry-run')).toMatch(
    /PLAY LOST\ndata-shard-1 +shard-1-v1 +\S+Z +3\dm\ndata-shard-2 .*\n\n$/,
  );
  expect(await imageOf('shard')).toBe('game:2');
  expect(await holdfast('rollback gsts/shard --with-worlds --yes --no-wait')).not.toContain('may not read');
  expect(await imageOf('shard')).toBe('game:1');
  // As if the first run had ended before its last write.
  await cluster.admin.setImage('gamestatefulset/shard', 'game:2');
  await holdfast('rollback gsts/shard --with-worlds --no-wait');
  expect(await imageOf('shard')).toBe('game:1');
  const result = holdfast('rollback gsts/shard --with-worlds');
  await Promise.all([result, endRestores('data-shard', 2)]);
  expect(await result).toContain('persistentvolumeclaim/data-shard-2 restored from shard-2-v1');
  const spec = { stop: { revisions: ['shard-v2'] } };
  expect(await cluster.listRestores('data-shard')).toMatchObject([{ spec }, { spec }]);

  await cluster.admin.kubectl('delete', 'pod', 'shard-1', 'shard-2');
  await cluster.setStatus('gamestatefulset/shard', { newerWorlds: null });
  await holdfast('unlock data-shard-1 --yes');
  await holdfast('unlock data-shard-2 --yes');
  await expect(holdfast('rollback gsts/shard --with-worlds --yes')).rejects.toThrow('already at revision shard-v1');
});

test('a guard names the helm rollback that is to follow', async () => {
  await cluster.createChart('world', 2, [1, 1]);
  const result = holdfast('rollback guard/world --with-worlds --yes');
  await endRestores('world', 1);
  expect(await result).toContain(`helm rollback my-world -n ${NAMESPACE}`);
  expect(await cluster.listRestores('world')).toMatchObject([
    { spec: { restore: { backup: 'world-1' }, stop: { revisions: ['world-v2'] } } },
  ]);
});

test('after a helm rollback, the world gets the backup from before the newer revision', async () => {
  await cluster.createChart('hasty', 1, [1, 2, 1]);
  expect(await holdfast('rollback guard/hasty --with-worlds --yes --no-wait')).not.toContain('helm rollback');
  expect(await cluster.listRestores('hasty')).toMatchObject([
    { spec: { restore: { backup: 'hasty-0' }, stop: { revisions: ['hasty-v2'] } } },
  ]);
});
