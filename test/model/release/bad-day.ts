/** A release manager's bad day: random edits, commands and faults around the real planner, with a check of each admission. */
import assert from 'node:assert/strict';
import type { Member } from '../../../core/release/types.ts';
import { ROLLOUT_COMMANDS } from '../../../core/rollout/types.ts';
import { seededRandom } from '../../chaos/seeded.ts';
import { ReleaseScenario } from '../../support/fixtures/release.ts';
import { Evidence, STAGES, serviceOf } from './evidence.ts';

const NAMES = ['a-1', 'a-2', 'b-1', 'b-2', 'b-3', 'c-1', 'c-2', 'c-3', 'c-4'];
const AT_REST = { state: 'Current', gate: undefined, isAborted: false, cause: undefined } as const;
/** As for a moment after an autoscaler's edit. */
const UNOBSERVED = {
  state: 'Pending',
  gate: undefined,
  revision: undefined,
  template: undefined,
  stable: undefined,
} as const;

interface Commit {
  version: string;
  revision: string;
}

export class BadDay {
  readonly release = new ReleaseScenario(STAGES, NAMES);
  readonly trace: string[] = [];
  /** The states and kinds of admission that the run has reached. */
  readonly seen = new Set<string>();
  readonly #random: () => number;
  readonly #commits: Commit[] = [{ version: '1', revision: 'r1' }];
  /** The writes of a commit, which arrive one by one. */
  readonly #applying: (() => void)[] = [];
  /** The revision on all pods of each member. Absent while they differ. */
  readonly #running = new Map<string, string | undefined>();
  /** `<member> <revision>` for what a member had at its creation, or when a version completed. */
  readonly #trusted = new Set<string>();
  readonly #suggested: { version?: string; stage?: string }[] = [];
  #evidence = new Evidence();
  /** The revision that each member was taken back from. */
  #takenBack = new Map<string, string | undefined>();
  #isFrozen = false;
  #wasAborted = false;
  #serial = 10;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    for (const id of NAMES) this.#start(id, this.#head);
    this.release.editSpec({ version: '1' }).settle().deliversAtOnce = false;
  }

  get #head(): Commit {
    return this.#commits.at(-1)!;
  }

  #pick<T>(list: readonly T[]): T | undefined {
    return list[Math.floor(this.#random() * list.length)];
  }

  step(): void {
    const member = this.#pick(this.release.members)!;
    const isQuiet = this.#applying.length === 0;
    // Until the first admission, an edit cannot be told from the commit itself.
    const hasBegun = isQuiet && this.release.status.stages?.[0]?.startTime !== undefined;
    const fresh = `r${++this.#serial}`;
    const isStuck = ['Completed', 'Halted', 'Aborted'].includes(this.release.status.phase ?? '');
    const moves: [name: string, weight: number, act: () => unknown][] = [
      ['apply', isQuiet ? 0 : 150, () => this.#applying.shift()?.()],
      ['progress', 150, () => this.#progress()],
      ['commit', +isQuiet * (isStuck ? 20 : 1), () => this.#commit({ version: fresh, revision: fresh })],
      ['revert', +isQuiet * (isStuck ? 10 : 1), () => this.#revert(fresh)],
      ['hotfix', +hasBegun, () => this.#commit({ ...this.#head, revision: fresh })],
      ['hotfix one', +hasBegun, () => this.#edit(member.id, { ...this.#head, revision: fresh })],
      ['take back', +hasBegun, () => this.#takeBack(member)],
      ['scale', member.isServing ? 4 : 100, () => this.release.set(member.id, { isServing: !member.isServing })],
      ['fail', member.state === 'Updating' ? 5 : 0, () => this.release.set(member.id, { state: 'Failed' })],
      ['create', +isQuiet, () => this.#create(member)],
      ['delete', +(member.id > 'b-3' || member.id === 'a-2'), () => this.#delete(member)],
      ['command', this.#isFrozen ? 30 : 4, () => this.#command()],
    ];
    const [name, , act] = this.#pick(moves.flatMap((move) => Array<typeof move>(move[1]).fill(move)))!;
    this.#check(`${name} ${member.id}`, act);
  }

  /** Ends the faults, and ships one more version. */
  recover(): void {
    const { release } = this;
    this.#applying.length = 0;
    for (const { id } of release.members) release.set(id, { isServing: true });
    if (this.#isFrozen) this.#check('unfreeze', () => this.#send('resume', {}));
    this.#commit({ version: 'last', revision: 'last' });
    for (const write of this.#applying.splice(0)) this.#check('apply', write);
    for (let turn = 0; turn < 200 && release.status.phase !== 'Completed'; turn += 1)
      this.#check('progress', () => this.#progress(true));
  }

  #check(name: string, act: () => unknown): void {
    const { release } = this;
    const sent = release.sent.length;
    const observe = () =>
      this.#evidence.observe(release, ({ id }) => this.#running.get(id) && `${serviceOf(id)}:${this.#running.get(id)}`);
    act();
    observe();
    // No release can act on an edit that its member has yet to report.
    if (this.#random() < 0.15 || /^(take back|apply|hotfix)/.test(name)) release.crash();
    else release.sync(release.members.map((member) => (this.#random() < 0.02 ? { ...member, ...UNOBSERVED } : member)));
    this.trace.push(`${name}: ${release.status.version} ${release.position} ${release.sent.slice(sent)}`);
    this.seen.add(release.condition('Ready')?.reason ?? '');
    this.#suggested.push({ version: release.status.version, stage: release.status.currentStage });
    for (const member of release.members) {
      if (release.sent.includes(`admit ${member.id}`, sent)) this.#checkAdmission(member);
      if (release.status.completionTime) this.#trusted.add(`${member.id} ${member.stable}`);
    }
  }

  #checkAdmission(member: Member): void {
    const { id, template, stable, labels } = member;
    const isReturn = template === stable || this.#trusted.has(`${id} ${template}`);
    const kind = isReturn ? 'return' : this.#evidence.isWaived ? 'waived' : 'proven';
    this.seen.add(`${kind} ${labels.ring}`);
    if (kind === 'proven') {
      assert(this.#evidence.covers(member), `${id} gets ${template} without evidence`);
      assert.deepEqual([...this.#takenBack], [], `${id} gets a version that was taken back`);
    }
    if (this.#wasAborted && isReturn) return;
    assert(!this.#isFrozen, `${id} is admitted during a freeze`);
    const isBusy = ({ state, lastCommand, revision }: Member) =>
      state === 'Updating' ||
      (lastCommand?.spec.verb === 'admit' &&
        !lastCommand.status &&
        lastCommand.spec.revision === revision &&
        state === 'Waiting');
    const busy = this.release.members.filter((each) => each.labels.ring === labels.ring && isBusy(each));
    const { maxConcurrent } = STAGES.find(({ name }) => name === labels.ring)!;
    assert(busy.length <= Number(maxConcurrent), `${busy.map((each) => each.id)} update at once`);
  }

  #progress(isLucky = false): void {
    const { release } = this;
    const done = release.named('Updating').filter(() => this.#random() < 0.7);
    release.set(done, { state: 'Updated', gate: 'Updated' }).nowMs += 7_000;
    if (this.#random() < 0.8) release.deliver();
    const run = release.hookRuns.at(-1);
    if (run && this.#random() < 0.6)
      run.status ??= { phase: isLucky || this.#random() < 0.9 ? 'Successful' : 'Failed' };
    for (const { id, state, template, stable, isAborted } of release.members)
      if (state !== 'Waiting')
        this.#running.set(id, isAborted ? stable : ['Updated', 'Current'].includes(state) ? template : undefined);
  }

  #commit(commit: Commit): void {
    this.#commits.push(commit);
    const writes = [
      () => this.#setVersion(commit.version),
      ...this.release.members.map(
        ({ id }) =>
          () =>
            this.#edit(id, commit),
      ),
    ];
    for (const write of writes)
      this.#applying.splice(Math.floor(this.#random() * (this.#applying.length + 1)), 0, write);
  }

  /** To one of the last versions, under its own name or a new one. */
  #revert(fresh: string): void {
    const target = this.#pick(this.#commits.slice(-3).filter(({ version }) => version !== this.#head.version));
    if (target) this.#commit(this.#random() < 0.7 ? target : { ...target, version: fresh });
  }

  #setVersion(version: string): void {
    if (version === this.release.release.spec.version) return;
    this.release.editSpec({ version });
    this.#evidence = new Evidence();
    this.#takenBack = new Map();
    this.#wasAborted = false;
  }

  #edit(id: string, { version, revision }: Commit): void {
    const member = this.release.members.find((each) => each.id === id);
    if (this.#takenBack.get(id) === revision) this.#takenBack.delete(id);
    this.release.set(id, { version });
    if (member === undefined || member.template === revision) return;
    this.release
      .editMember(id, version, revision)
      .set(id, { images: [`${serviceOf(id)}:${revision}`], cause: undefined });
    if (member.stable === revision && this.#running.get(id) === revision) this.release.set(id, AT_REST);
  }

  #takeBack({ id, template }: Member): void {
    const revision = [...this.#trusted].findLast((key) => key.startsWith(`${id} `))?.split(' ')[1];
    const isChanged = !this.#trusted.has(`${id} ${template}`) && this.#commits.at(-2)?.revision === revision;
    if (!isChanged || revision === undefined) return;
    this.#edit(id, { ...this.#head, revision });
    this.#takenBack.set(id, template);
  }

  /** Nothing can hold back the first revision of a workload. */
  #start(id: string, { version, revision }: Commit): void {
    const images = [`${serviceOf(id)}:${revision}`];
    this.release.set(id, { ...AT_REST, version, revision, template: revision, stable: revision, images });
    this.#running.set(id, revision);
    this.#trusted.add(`${id} ${revision}`);
  }

  #create(sibling: Member): void {
    const id = `${sibling.labels.ring}-${2 * this.#serial + (Number(sibling.name.slice(2)) % 2)}`;
    this.release.members.push({
      ...sibling,
      id,
      name: id,
      uid: id,
      createdAtMs: this.release.nowMs,
      lastCommand: undefined,
    });
    this.#start(id, this.#head);
  }

  #delete({ id }: Member): void {
    if (id !== 'c-1') this.release.members = this.release.members.filter((member) => member.id !== id);
  }

  /** Half of them were copied from an earlier message. */
  #command(): void {
    const now = this.#suggested.at(-1) ?? {};
    const seen = this.#random() < 0.5 ? now : (this.#pick(this.#suggested.slice(-60)) ?? now);
    const verb = this.#isFrozen && this.#random() < 0.5 ? 'resume' : this.#pick(ROLLOUT_COMMANDS)!;
    this.release.crash();
    const { version, currentStage } = this.release.status;
    const isStale = seen.version !== version || (seen.stage ?? currentStage) !== currentStage;
    if (this.#send(verb, seen) && seen.version) assert(!isStale, `a stale ${verb} was applied`);
  }

  #send(verb: (typeof ROLLOUT_COMMANDS)[number], input: object): boolean {
    const { release } = this;
    const { phase } = release.status;
    const response = release.send(verb, input);
    this.trace.push(`  ${verb}: ${response.slice(0, 80)}`);
    if (response.startsWith('rejected')) return false;
    const endsPause = verb === 'resume' && !this.#isFrozen;
    assert(!(endsPause && phase === 'Halted'), 'resume passed a failure');
    // `retry` declares an edit to be a part of the version, although no earlier stage may have its image.
    const takesEdits = verb === 'retry' && response.includes('with the edits of');
    if (verb === 'skip' || verb === 'promote' || endsPause || takesEdits) this.#evidence.isWaived = true;
    if (verb === 'pause' || verb === 'resume') this.#isFrozen = verb === 'pause';
    if (verb === 'abort') this.#wasAborted = true;
    return true;
  }
}
