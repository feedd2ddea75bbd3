/** Invalid values of `spec.fleet` and `spec.hostPorts`, and fields that a fleet does not allow. */
import { STATE_LABEL } from '../../../crds/api.ts';
import type { InvalidCase } from './invalid.ts';
import { type Changes, makeGameDeployment, makeGameStatefulSet } from './objects.ts';

function fleet(name: string, set: Changes, wantPath: string, wantMessage?: string): InvalidCase {
  const all = { 'spec.fleet': { maxPods: 10 }, ...set };
  return { name: `a fleet with ${name}`, object: makeGameDeployment, set: all, wantPath, wantMessage };
}

const SECONDS = 'spec.fleet.claimSeconds';
const SEATS = 'spec.fleet.freeSeats';
const PARTITION = 'spec.updateStrategy.partition';
const STEPS = 'spec.updateStrategy.canary.steps';
const LABELS = 'spec.template.metadata.labels';

const fleets: InvalidCase[] = [
  fleet('no maxPods', { 'spec.fleet': {} }, 'spec.fleet.maxPods'),
  fleet('a negative maxPods', { 'spec.fleet.maxPods': -1 }, 'spec.fleet.maxPods'),
  fleet('a claimSeconds of 0', { [SECONDS]: 0, 'spec.preDeleteUpdateStrategy.hook.templateName': 'empty' }, SECONDS),
  fleet('claimSeconds but no hook', { [SECONDS]: 60 }, SECONDS, 'needs preDeleteUpdateStrategy.hook'),
  fleet(
    'claimSeconds and a limited hook',
    { [SECONDS]: 60, 'spec.preDeleteUpdateStrategy': { hook: { templateName: 'empty' }, causes: ['ScaleIn'] } },
    'spec.preDeleteUpdateStrategy.causes',
    'cannot be limited',
  ),
  fleet('seats in an unknown counter', { [SEATS]: { min: 1, counter: 'rooms' } }, `${SEATS}.counter`, 'declared'),
  fleet('seats in an unknown list', { [SEATS]: { min: 1, list: 'b' }, 'spec.fleet.lists': { a: {} } }, `${SEATS}.list`),
  fleet(
    'two kinds of seats',
    { [SEATS]: { min: 1, counter: 'a', list: 'a' }, 'spec.fleet.counters': { a: {} }, 'spec.fleet.lists': { a: {} } },
    SEATS,
    'either',
  ),
  fleet('an integer partition', { [PARTITION]: 1 }, PARTITION, 'percentage'),
  fleet('an integer step', { [STEPS]: [{ partition: '50%' }, { partition: 0 }] }, STEPS, 'percentage'),
  fleet('the state label in its template', { [LABELS]: { app: 'lobby', [STATE_LABEL]: 'free' } }, LABELS, STATE_LABEL),
];

const [COUNTERS, LISTS] = ['spec.fleet.counters', 'spec.fleet.lists'];
const counter = (name: string, rooms: object, field: string, wantMessage?: string): InvalidCase =>
  fleet(name, { [COUNTERS]: { rooms } }, `${COUNTERS}.rooms.${field}`, wantMessage);
const list = (name: string, players: object, field: string, wantMessage?: string): InvalidCase =>
  fleet(name, { [LISTS]: { players } }, `${LISTS}.players.${field}`, wantMessage);

const values: InvalidCase[] = [
  counter('a negative count', { count: -1 }, 'count'),
  counter('a count above its capacity', { count: 9, capacity: 8 }, 'count', 'exceed the capacity'),
  counter('a count above the default capacity', { count: 1001 }, 'count', 'exceed the capacity'),
  counter('a capacity that JSON would round', { capacity: 2 ** 53 }, 'capacity', '9007199254740991'),
  list('a list for 1,001', { capacity: 1001 }, 'capacity'),
  list('an overfull list', { capacity: 1, values: ['a', 'b'] }, 'values', 'more values than its capacity'),
  list('a repeated value', { values: ['a', 'b', 'a'] }, 'values[2]', 'Duplicate value'),
  fleet('a slash in the name of a counter', { [COUNTERS]: { 'a/b': {} } }, COUNTERS, 'A name must'),
  fleet('a colon in the name of a list', { [LISTS]: { 'a:addValue': {} } }, LISTS, 'A name must'),
];

const PORTS = 'spec.hostPorts';
const range = (name: string, from: number, to: number) => ({ name, from, to });

const hostPorts: InvalidCase[] = [makeGameDeployment, makeGameStatefulSet].flatMap((object) => {
  const ports = (name: string, ranges: object[], wantPath: string, wantMessage?: string): InvalidCase => ({
    name: `a ${object().kind} with ${name}`,
    object,
    set: { [PORTS]: ranges },
    wantPath,
    wantMessage,
  });
  return [
    ports('host port 0', [range('a', 0, 9)], `${PORTS}[0].from`),
    ports('host port 65536', [range('a', 1, 65_536)], `${PORTS}[0].to`),
    ports('a reversed port range', [range('a', 9, 8)], `${PORTS}[0].to`, 'less than from'),
    ports(
      'port ranges that share a number',
      [range('a', 1, 5), range('b', 5, 9)],
      PORTS,
      'must not overlap. To keep ports',
    ),
    ports(
      'a range for a port in `with`',
      [{ ...range('a', 1, 4), with: ['b'] }, range('b', 5, 9)],
      PORTS,
      'of its own',
    ),
    ports(
      'a port in `with` of two ranges',
      [range('a', 1, 4), range('b', 5, 9)].map((each) => ({ ...each, with: ['c'] })),
      PORTS,
      'another range',
    ),
    ports('two port ranges of one name', [range('a', 1, 4), range('a', 5, 9)], `${PORTS}[1]`),
  ];
});

export const INVALID_FLEETS: readonly InvalidCase[] = [...fleets, ...values, ...hostPorts];
