import { expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { AuditEvent } from './audit-log.ts';
import { fivePods } from './cases.ts';
import { checkAuditEvents } from './checker.ts';
import { checkClaims } from './claims.ts';
import { AuditLogBuilder } from './log-builder.ts';
import { confirmWrites, type ReadVersion } from './unconfirmed-writes.ts';

const CONTROLLER = 'holdfast/test';

/** A log, and the versions that etcd has. They differ where a write is lost, or stores more than its response shows. */
class Run {
  readonly #log: AuditLogBuilder;
  readonly #logged = new Map<AuditEvent, AuditEvent | undefined>();
  readonly #notStored = new Set<AuditEvent>();

  constructor(log: AuditLogBuilder) {
    this.#log = log;
  }

  get #last(): AuditEvent {
    return this.#log.events.at(-1)!;
  }

  get events(): AuditEvent[] {
    return this.#log.events.flatMap((event) => (this.#logged.has(event) ? (this.#logged.get(event) ?? []) : event));
  }

  write(write: (log: AuditLogBuilder) => void): this {
    write(this.#log);
    return this;
  }

  /** Logs the last write differently, or not at all. */
  logAs(changes: Partial<AuditEvent> | undefined): this {
    this.#logged.set(this.#last, changes && { ...this.#last, ...changes });
    return this;
  }

  timeOut({ isStored }: { isStored: boolean }): this {
    if (!isStored) this.#notStored.add(this.#last);
    return this.logAs({ level: 'RequestResponse', responseStatus: { code: 504 }, responseObject: { kind: 'Status' } });
  }

  /** Ends the log with a write to another object, as a restarted controller does. */
  confirm(): Promise<AuditEvent[]> {
    this.#log.reportNode('node-1', true);
    const stored = this.#log.events.filter((event) => !this.#notStored.has(event));
    const readVersion: ReadVersion = async ({ name }, revision) =>
      stored
        .map(({ responseObject }) => responseObject as unknown as Pod)
        .findLast(({ metadata }) => metadata.name === name && BigInt(metadata.resourceVersion!) <= revision);
    return confirmWrites(this.events, readVersion);
  }
}

const violationsIn = (events: AuditEvent[]) =>
  checkAuditEvents(events).violations.map(({ invariant, pod }) => `${invariant} ${pod}`);

/** The budget allows no further disruption. */
const atBudget = () => new Run(fivePods().delete('a'));
const timedOutDelete = (isStored: boolean) =>
  atBudget()
    .write((log) => log.delete('b'))
    .timeOut({ isStored });

test.each<[string, (log: AuditLogBuilder) => void, string]>([
  ['delete', (log) => log.delete('b'), 'budget games/b'],
  ['image patch', (log) => log.setImage('b', 'game:2', 'r1'), 'budget games/b'],
  ['create', (log) => log.create('f').create('g').create('h'), 'surge games/h'],
])('a violating %s that is logged as 504 is reported only if it was stored', async (_, write, violation) => {
  const stored = atBudget().write(write).timeOut({ isStored: true });
  expect(violationsIn(stored.events)).not.toContain(violation);
  expect(violationsIn(await stored.confirm())).toContain(violation);
  expect(violationsIn(await atBudget().write(write).timeOut({ isStored: false }).confirm())).not.toContain(violation);
});

test('the write keeps its place, so it counts against the next one', async () => {
  const run = new Run(fivePods().delete('a')).timeOut({ isStored: true }).write((log) => log.delete('b'));
  expect(violationsIn(await run.confirm())).toEqual(['budget games/b']);
});

test('a later write that changes nothing does not take the version', async () => {
  const log = fivePods().delete('a').delete('b');
  const { responseObject } = log.events.at(-1)!;
  const run = new Run(log).timeOut({ isStored: true }).write(() => log.report('c', true).delete('b', 'kubectl'));
  expect(violationsIn(await run.logAs({ responseObject }).confirm())).toEqual(['budget games/b']);
});

test('of two attempts, only one was stored', async () => {
  const run = timedOutDelete(false)
    .write((log) => log.delete('b'))
    .timeOut({ isStored: true });
  expect(violationsIn(await run.confirm())).toEqual(['budget games/b']);
});

test("another client's removal is not taken for a delete that was not stored", async () => {
  const deleted = () => timedOutDelete(false).write((log) => log.delete('b', 'kubectl'));
  expect(violationsIn(await deleted().confirm())).toEqual([]);

  const objectRef = { resource: 'pods', subresource: 'eviction', namespace: 'games', name: 'b' };
  const evicted = deleted().logAs({ verb: 'create', objectRef, responseObject: { kind: 'Status' } });
  expect(violationsIn(await evicted.confirm())).toEqual([]);

  const mark = ({ metadata }: Pod) => Object.assign(metadata, { deletionGracePeriodSeconds: 0 });
  const forced = timedOutDelete(false)
    .write((log) => log.change('b', 'kubectl', mark))
    .logAs(undefined);
  expect(violationsIn(await forced.write((log) => log.delete('b', 'kubectl')).confirm())).toEqual([]);
});

const label = (by: string, state: string) => (log: AuditLogBuilder) =>
  log.change('a', by, ({ metadata }) => {
    metadata.labels = { ...metadata.labels, 'holdfast.dev/state': state, 'holdfast.dev/claim': 'one' };
  });
const offered = () => new Run(new AuditLogBuilder().createReady(['a'])).write(label(CONTROLLER, 'free'));

test.each([
  { isStored: true, want: [] },
  { isStored: false, want: [expect.stringContaining('is claimed while it is not free')] },
])('a claim is valid only if the offer was stored: $isStored', async ({ isStored, want }) => {
  const run = offered().timeOut({ isStored }).write(label('claimant', 'claimed'));
  expect(checkClaims(await run.confirm(), 'claimant')).toEqual({ granted: ['a/one'], violations: want });
});

test('reports the disruption of a claimed pod, with its author', async () => {
  const run = offered()
    .write(label('claimant', 'claimed'))
    .write((log) => log.mark('a', 1));
  const { violations } = checkClaims(await run.timeOut({ isStored: true }).confirm(), 'claimant');
  expect(violations).toEqual([expect.stringContaining(`is marked while claimed: patch by ${CONTROLLER}`)]);
});
