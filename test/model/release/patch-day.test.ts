/**
 * A backend, two fleets and a last stage that removes what old servers need. Commits arrive one member at a time, Commands
 * are late, caches are behind, and matches come and go. The checks read the servers, and nothing of the Release's status.
 */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { seededRandom } from '../../chaos/seeded.ts';
import { ReleaseScenario, stageOf } from '../../support/fixtures/release.ts';
import { seeds } from '../../support/tier.ts';

const NAMES = ['backend-1', 'fleets-1', 'fleets-2', 'cleanup-1'];
const FLEETS = NAMES.slice(1, 3);

class PatchDay {
  readonly release: ReleaseScenario;
  /** The revisions of each member's two free pods, and of its matches. */
  readonly servers = NAMES.map((id) => ({ id, free: ['r1', 'r1'], matches: [] as string[] }));
  readonly #applying: (() => unknown)[] = [];
  readonly #caches: ReleaseScenario['members'][] = [];
  readonly #random: () => number;
  readonly #waitForMatches: boolean;

  constructor(random: () => number, waitForMatches: boolean) {
    [this.#random, this.#waitForMatches] = [random, waitForMatches];
    const stages = [stageOf('backend'), stageOf('fleets', { waitForMatches }), stageOf('cleanup')];
    this.release = new ReleaseScenario(stages, NAMES).editSpec({ version: '1' });
    this.release.set(NAMES, { version: '1', template: 'r1', state: 'Current', gate: undefined });
    this.release.settle().deliversAtOnce = false;
    this.#caches.push(this.release.members);
  }

  pick<T>(list: readonly T[]): T {
    return list[Math.floor(this.#random() * list.length)]!;
  }

  /** Returns once the commit has arrived, and no cache is from before it. */
  commit(version: string, revision: string): void {
    const writes = [
      () => this.release.editSpec({ version }),
      ...NAMES.map((id) => () => this.#edit(id, version, revision)),
    ];
    for (const write of writes)
      this.#applying.splice(Math.floor(this.#random() * (this.#applying.length + 1)), 0, write);
    while (this.#applying.length > 0) this.run(1);
    this.run(6);
  }

  #edit(id: string, version: string, revision: string): void {
    const { free } = this.servers.find((each) => each.id === id)!;
    const { stable } = this.release.editMember(id, version, revision).members.find((each) => each.id === id)!;
    this.release.set(id, { cause: undefined });
    if (stable === revision && free.every((each) => each === revision))
      this.release.set(id, { state: 'Current', gate: undefined });
  }

  #work(): void {
    const { id, free } = this.pick(this.servers);
    const { state, template = '', stable = '', isAborted } = this.release.members.find((each) => each.id === id)!;
    if (state !== 'Updating' && !isAborted) return;
    const target = isAborted ? stable : template;
    const index = free.findIndex((each) => each !== target);
    if (index >= 0) free[index] = target;
    else if (!isAborted) this.release.set(id, { state: 'Updated', gate: 'Updated' });
  }

  #play(): void {
    const { free, matches } = this.pick(this.servers.slice(1, 3));
    if (this.#random() < 0.4) matches.push(this.pick(free));
    else matches.shift();
  }

  #report(): void {
    for (const [index, { id, free, matches }] of this.servers.entries()) {
      const { template = '', isAborted } = this.release.members[index]!;
      const hasOld = (revisions: string[]) => FLEETS.includes(id) && revisions.some((each) => each !== template);
      const remains = free.includes(template) ? 'pods' : matches.includes(template) ? 'matches' : undefined;
      const oldServers = hasOld(free) ? 'free' : hasOld(matches) ? 'claimed' : undefined;
      this.release.set(id, { oldServers, remains: isAborted ? remains : undefined });
    }
  }

  #check(): void {
    const [backend, first, second, cleanup] = this.servers;
    const games = [first!, second!].flatMap(({ free, matches }) =>
      this.#waitForMatches ? [...free, ...matches] : free,
    );
    assert(!(games.includes('r2') && backend!.free.includes('r1')), 'a game is newer than its backend');
    assert(!(games.includes('r1') && cleanup!.free.includes('r2')), 'an old game has lost what it needs');
  }

  run(turns: number): void {
    const { release } = this;
    const moves = [
      () => this.#applying.shift()?.(),
      () => release.deliver(),
      () => release.sync(this.pick(this.#caches.slice(-6))),
      () => release.sync(),
      () => this.#work(),
      () => this.#work(),
      () => this.#play(),
    ];
    for (let turn = 0; turn < turns; turn += 1) {
      this.pick(moves)();
      this.#report();
      release.nowMs += 500;
      this.#caches.push(release.members);
      this.#check();
    }
  }

  finish(): void {
    for (let round = 0; round < 500 && this.release.status.phase !== 'Completed'; round += 1) this.run(10);
    expect(this.release.position, this.release.message).toBe('- ReleaseCompleted');
  }
}

const seen = new Set<string>();

test.for(seeds(300, { atLeast: 30 }))('seed %i passes only through combinations of versions that have run', (seed) => {
  const day = new PatchDay(seededRandom(seed), seed % 2 === 0);
  const { release } = day;
  day.commit('2', 'r2');
  if (day.pick([true, false, false])) day.finish();
  else day.run(day.pick([10, 40, 80, 120, 160]));
  if (day.pick([true, false, false])) release.send('abort');
  day.run(day.pick([0, 20]));
  const isFinished = release.status.completionTime !== undefined;
  seen.add(`${release.status.currentStage ?? 'completed'}`);
  day.commit(day.pick(['1', '3']), 'r1');
  if (day.pick([true, false]) && release.status.history?.at(-1)?.outcome !== 'Completed' && !isFinished)
    release.send('abort');
  if (release.status.fastRollback) seen.add('fastRollback');
  day.finish();
  if (release.events.includes('WaitingForMatches')) seen.add('matches');
  expect(new Set(day.servers.flatMap(({ free }) => free))).toEqual(new Set(['r1']));
});

test('the seeds go back from each stage, also in a hurry, and wait for matches', () => {
  expect([...seen].sort()).toEqual(['backend', 'cleanup', 'completed', 'fastRollback', 'fleets', 'matches']);
});
