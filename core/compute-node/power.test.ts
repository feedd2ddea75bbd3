import { expect, test } from 'vitest';
import type { Power } from '../../crds/compute/compute-node-status.ts';
import { computeNode } from '../../test/support/fixtures/compute-nodes.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { type PowerCommandName, parsePowerCommandInput } from './commands.ts';
import { POWER_REQUEST_ANNOTATION } from './names.ts';
import { applyCommand, applyObservation, applySpec, toPowerRequest } from './power.ts';

const MINUTE = 60_000;
const edit = (power: Power | undefined, spec: object) => applySpec(computeNode('db', spec, { power }), 0);
const send = (power: Power, name: PowerCommandName, atMs: number, spec = {}) =>
  applyCommand(computeNode('db', spec, { power }), { name, atMs }, atMs) as Power;
const observe = (power: Power, instance: object, nowMs = 0) =>
  applyObservation(power, { kind: 'instance', node: 'Ready', ...instance }, nowMs);
const created = edit(undefined, {});
const restarting = edit(created, { restart: { id: 'a' } });

test('a command overrides the spec until powerState changes again', () => {
  const stopped = send(created, 'stop', 1);
  expect(edit(stopped, { onCrash: 'Stop' })).toMatchObject({ state: 'Stopped', sequence: 2 });
  expect(edit(edit(stopped, { powerState: 'Stopped' }), {})).toMatchObject({
    state: 'Running',
    source: 'Spec',
    sequence: 4,
  });
});

test('a command wins over an earlier spec change that was not observed yet', () => {
  const spec = { powerState: 'Stopped' };
  expect(edit(send(created, 'start', 1, spec), spec).state).toBe('Running');
});

test('a repeated or delayed command changes nothing', () => {
  const latest = send(send(created, 'restart', 1), 'stop', 2);
  expect([send(latest, 'stop', 2), send(latest, 'restart', 1)]).toEqual([latest, latest]);
});

test('a restart ID acts once, also if it is removed and added again, and not on a new VM', () => {
  expect(toPowerRequest(restarting).restart).toEqual({
    sequence: 2,
    mode: 'Soft',
    fallback: 'Hard',
    gracePeriodSeconds: 60,
  });
  expect(edit(edit(restarting, {}), { restart: { id: 'a' } })).toEqual(restarting);
  expect(edit(edit(undefined, { restart: { id: 'a' } }), { restart: { id: 'a' } }).restart).toBeUndefined();
});

test.for([
  ['Superseded', send(restarting, 'stop', 1)],
  ['NotRunning', edit(created, { powerState: 'Stopped', restart: { id: 'a' } })],
  ['Expired', edit(created, { restart: { id: 'a', notAfter: '1969-01-01T00:00:00Z' } })],
  ['Expired', observe(restarting, {}, 61 * MINUTE)],
  ['GuestIgnored', observe(restarting, { agent: { sequence: 2, restart: { sequence: 2, result: 'GuestIgnored' } } })],
] as const)('a restart that ended as %s is not sent', ([result, power]) => {
  expect([power.restart?.result, toPowerRequest(power).restart]).toEqual([result, undefined]);
});

test('a restart does not expire within an hour, or once the pod has it', () => {
  const pod = { metadata: { annotations: { [POWER_REQUEST_ANNOTATION]: canonicalJson(toPowerRequest(restarting)) } } };
  expect([observe(restarting, {}, 59 * MINUTE), observe(restarting, { pod }, 61 * MINUTE)]).toEqual([
    restarting,
    restarting,
  ]);
});

test('after a restore from a backup, the sequence continues from that of the agent', () => {
  expect(send(observe(created, { agent: { sequence: 9 } }), 'start', 1).sequence).toBe(10);
});

test.for([
  [[], 'must be an object'],
  [{ hard: true }, 'Unknown field "hard"'],
  [{ mode: 'hard' }, 'mode must be'],
  [{ gracePeriodSeconds: -1 }, 'gracePeriodSeconds must be'],
  [{ gracePeriodSeconds: 3601 }, 'gracePeriodSeconds must be'],
  [{ gracePeriodSeconds: '5' }, 'gracePeriodSeconds must be'],
] as const)('the command input %j is refused', ([input, message]) => {
  expect(parsePowerCommandInput(input)).toContain(message);
});
