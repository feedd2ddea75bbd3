import { expect, test } from 'vitest';
import type { Stage } from '../../../crds/release/stage.ts';
import type { AuditEvent } from './audit-log.ts';
import { findUpdateStarts } from './release-order.ts';

/** A Thursday, 17:30 in India. */
const START_MS = Date.parse('2026-01-01T12:00:00Z');
const RINGS = { a: 'first', b: 'first', c: 'second' };
type Name = keyof typeof RINGS;
const READY = [{ type: 'Ready', status: 'True' }];
const DRAINED = [{ type: 'InPlaceUpdateReady', status: 'False', reason: 'StartInPlaceUpdate', message: 'next' }];

/** Three members with one pod each, edited from version 1 to 2. Each write takes a second. */
class Log {
  readonly #events: AuditEvent[] = [];
  readonly #stages: Stage[];

  constructor(first: Partial<Stage> = {}, second: Partial<Stage> = {}) {
    for (const name of ['a', 'b', 'c'] as const) this.edit(name, '1').pod('create', name, 'game:1').edit(name, '2');
    this.#stages = [
      { name: 'first', selector: { matchLabels: { ring: 'first' } }, ...first },
      { name: 'second', ...second },
    ];
    this.write('create', 'releases', { name: 'shards' }, { spec: { version: '2', stages: this.#stages } });
  }

  write(verb: string, path: string, metadata: object, fields: object, userAgent = 'holdfast/test'): this {
    const [resource, subresource] = path.split('/');
    const time = new Date(START_MS + this.#events.length * 1_000).toISOString();
    this.#events.push({
      ...{ auditID: time, stage: 'ResponseComplete', verb, requestURI: '', userAgent, responseStatus: { code: 200 } },
      ...{ objectRef: { resource, subresource, namespace: 'games' }, requestReceivedTimestamp: time },
      responseObject: { metadata: { ...metadata, resourceVersion: `${this.#events.length + 1}` }, ...fields },
      stageTimestamp: time,
    });
    return this;
  }

  edit(name: Name, version: string, replicas = 1): this {
    const labels = { 'holdfast.dev/release': 'shards', ring: RINGS[name] };
    const spec = { replicas, template: { spec: { containers: [{ image: `game:${version}` }] } } };
    const annotations = { 'holdfast.dev/version': version };
    return this.write('patch', 'gamedeployments', { name, labels, annotations }, { spec });
  }

  pod(verb: string, app: Name, image: string, { conditions = READY, uid = app as string, by = 'holdfast/test' } = {}) {
    const fields = { spec: { containers: [{ name: 'game', image }] }, status: { conditions } };
    return this.write(verb, 'pods', { name: uid, uid, labels: { app } }, fields, by);
  }

  begin(name: Name): this {
    return this.pod('patch', name, 'game:1', { conditions: DRAINED });
  }

  update(...names: Name[]): this {
    for (const name of names) this.begin(name).pod('patch', name, 'game:2');
    return this;
  }

  passHook(version: string): this {
    const args = Object.entries({ ReleaseVersion: version, StageName: 'first' }).map(([name, value]) => ({
      name,
      value,
    }));
    return this.write('update', 'hookruns/status', {}, { spec: { args }, status: { phase: 'Successful' } });
  }

  resume(step: number): this {
    return this.write('create', 'commands', {}, { spec: { target: { kind: 'Release' }, verb: 'resume', step } });
  }

  revert(): this {
    for (const name of ['a', 'b', 'c'] as const) this.edit(name, '1');
    return this.write('patch', 'releases', { name: 'shards' }, { spec: { version: '1', stages: this.#stages } });
  }

  /** The pod returns to the first image after this Command, and is not ready yet. */
  goBack(name: Name, verb?: string): this {
    if (verb) this.write('create', 'commands', {}, { spec: { target: { kind: 'GameDeployment', name }, verb } });
    return this.pod('patch', name, 'game:1', { conditions: [] });
  }

  get starts(): string {
    const starts = findUpdateStarts(this.#events, 'games');
    return starts.map(({ member, violations }) => [member, ...violations].join(':')).join(' ');
  }
}

const HOOK = { hook: { templateName: 'check' } };
const inIndia = (start: string, day: 'Wed' | 'Thu'): Partial<Stage> => ({
  windows: [{ days: [day], start, minutes: 30, timeZone: 'Asia/Kolkata' }],
});
const firstStage = (first: Partial<Stage>, second?: Partial<Stage>): Log => new Log(first, second).update('a', 'b');

test.each<[string, Log, string]>([
  ['the right order', new Log().update('a', 'b', 'c'), 'a b c'],
  ['a drain before the stage', new Log().update('a').begin('c'), 'a c:stage'],
  ['a deletion before the stage', new Log().pod('delete', 'c', 'game:1'), 'c:stage'],
  ['a new pod before the stage', new Log().pod('create', 'c', 'game:2', { uid: 'c2' }), 'c:stage'],
  ['a start while the earlier stage updates', new Log().update('a').begin('b').begin('c'), 'a b c:stage'],
  ['a deletion by a user', new Log().pod('delete', 'c', 'game:1', { by: 'kubectl' }), ''],
  ['scale-out', new Log().edit('c', '2', 2).pod('create', 'c', 'game:1', { uid: 'c2' }), ''],
  ['scale-in', new Log().edit('c', '2', 0).pod('delete', 'c', 'game:1'), ''],
  ['two at once', new Log().begin('a').begin('b'), 'a b:maxConcurrent'],
  ['two at once, at 50%', new Log({ maxConcurrent: '50%' }).begin('a').begin('b'), 'a b:maxConcurrent'],
  ['two at once, at 51%', new Log({ maxConcurrent: '51%' }).begin('a').begin('b'), 'a b'],
  ['a member of another version', new Log().edit('a', '3').begin('a'), 'a:version'],
  ['a superseded image', new Log().pod('patch', 'a', 'game:0'), 'a:version'],
  ['a deleted Release', new Log().write('delete', 'releases', {}, {}).begin('a'), 'a:version'],
  ['an open window', firstStage({}, inIndia('17:01', 'Thu')).begin('c'), 'a b c'],
  ['a window that has closed', firstStage({}, inIndia('17:00', 'Thu')).begin('c'), 'a b c:window'],
  ['a window that has yet to open', firstStage({}, inIndia('17:31', 'Thu')).begin('c'), 'a b c:window'],
  ['the window of another day', firstStage({}, inIndia('17:30', 'Wed')).begin('c'), 'a b c:window'],
  ['a hook that passed', firstStage(HOOK).passHook('2').begin('c'), 'a b c'],
  ['the hook of another version', firstStage(HOOK).passHook('1').begin('c'), 'a b c:hook'],
  ['a resumed pause', firstStage({ pause: {} }).resume(0).begin('c'), 'a b c'],
  ['a resume for another stage', firstStage({ pause: {} }).resume(1).begin('c'), 'a b c:pause'],
  ['a pause that is over', firstStage({ pause: { duration: 1 } }).begin('c'), 'a b c'],
  ['a pause that is not over', firstStage({ pause: { duration: 5 } }).begin('c'), 'a b c:pause'],
  ['a stage that was undone', firstStage({}).pod('patch', 'a', 'game:1').begin('c'), 'a b c:stage'],
  [
    'a return without admission',
    new Log().pod('patch', 'a', 'game:2', { conditions: [] }).revert().goBack('a'),
    'a a:admission',
  ],
  ['two returns at once', firstStage({}).revert().goBack('a', 'admit').goBack('b', 'admit'), 'a b a b:maxConcurrent'],
  ['a return of the last stage', firstStage({}).update('c').revert().goBack('c', 'admit'), 'a b c c'],
  ['a return before a later stage', firstStage({}).update('c').revert().goBack('a', 'admit'), 'a b c a:stage'],
  ['returns by abort', firstStage({}).revert().goBack('a', 'abort').goBack('b', 'abort'), 'a b'],
])('judges %s', (_, log, expected) => {
  expect(log.starts).toBe(expected);
});
