import { expect, test } from 'vitest';
import { seededRandom } from '../../chaos/seeded.ts';
import { stageOf } from '../../support/fixtures/release.ts';
import { seeds } from '../../support/tier.ts';
import { Pool, type Template } from './pool.ts';

const NAMES = ['a-1', 'b-1', 'b-2', 'b-3', 'c-1', 'c-2'];
const HOOK = { templateName: 'check' };
const seen = new Set<string>();

test.for(seeds(300, { atLeast: 10 }))(
  'seed %i gives VMs only checked images, and takes back only open ones',
  (seed, { onTestFailed }) => {
    const random = seededRandom(seed);
    const pick = <T>(list: readonly T[]): T => list[Math.floor(random() * list.length)]!;
    const stages = [
      stageOf('a', { hook: pick([HOOK, undefined]), onFailure: 'abort' }),
      stageOf('b', { maxConcurrent: pick([1, 2, 3]), pause: { duration: 30 }, onFailure: pick(['abort', 'pause']) }),
      stageOf('c', { maxConcurrent: 2 }),
    ];
    const pool = new Pool(stages, NAMES, pick([[], [], ['a-1'], NAMES]));
    const { release } = pool;
    onTestFailed(() => console.log(stages, release.status.log?.slice(-15), release.sent.slice(-10), pool.vms));
    release.deliversAtOnce = false;
    const commits: [string, Template][] = [['1', { image: '1', size: 1 }]];
    const commit = (version: string, spec: Template): void => {
      commits.push([version, spec]);
      for (const id of NAMES) pool.edit(id, version, spec);
      release.editSpec({ version });
      pool.publish().isWaived = false;
    };
    const progress = (isLucky: boolean): void => {
      release.deliver().nowMs += 11_000;
      for (const vm of pool.vms.values())
        if (vm.guest === 'booting' && random() < 0.6)
          Object.assign(vm, { guest: isLucky || random() < 0.95 ? 'ready' : 'failed', isFilling: false });
      const run = release.hookRuns.at(-1);
      if (run) run.status ??= { phase: isLucky || random() < 0.8 ? 'Successful' : 'Failed' };
    };
    const command = (verb: 'abort' | 'retry' | 'skip'): void => {
      const wasWaived = pool.isWaived;
      pool.isWaived ||= verb === 'skip';
      if (release.send(verb).startsWith('rejected')) pool.isWaived = wasWaived;
    };

    for (let turn = 2; turn < 200; turn += 1) {
      const [, head] = commits.at(-1)!;
      const isStuck = release.status.phase !== 'Progressing' && release.status.phase !== 'Paused';
      const roll = random() * (isStuck ? 25 : 100);
      if (roll < 2) commit(`v${turn}`, { ...head, image: `i${turn}` });
      else if (roll < 3) commit(`v${turn}`, { ...head, size: turn });
      else if (roll < 4 && commits.length > 1) commit(...commits.at(-2)!);
      else if (roll < 9) command(pick(['abort', 'abort', 'abort', 'retry', 'retry', 'skip']));
      else if (roll < 9.5) pool.crash(pick(NAMES));
      else progress(false);
      pool.publish();
      if (random() < 0.15) release.crash();
      else pool.sync();
      pool.publish();
      seen.add(release.position);
      const { abort, version } = release.status;
      const pending = release.members.filter((member) => member.rebuild === 'pending' && member.version === version);
      if (abort?.delivered) expect(pending, 'a restart would give them the aborted image').toEqual([]);
    }

    commit('last', { image: 'last', size: 1 });
    for (let turn = 0; turn < 100 && !(release.status.version === 'last' && release.status.completionTime); turn += 1) {
      progress(true);
      pool.publish().sync();
      if (release.condition('Ready')?.reason === 'VersionNotRunning') command('skip');
    }
    expect([release.position, pool.disks]).toEqual(['- ReleaseCompleted', 'last last last last last last']);
  },
);

test('the seeds abort each stage, and stop at VMs without a probe', () => {
  const positions = ['a ReleaseAborted', 'b ReleaseAborted', 'c ReleaseAborted', 'a VersionNotRunning'];
  expect([...seen]).toEqual(expect.arrayContaining(positions));
});
