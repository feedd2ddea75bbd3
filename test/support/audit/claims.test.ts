import { expect, test } from 'vitest';
import { checkClaims } from './claims.ts';
import { AuditLogBuilder } from './log-builder.ts';

const label = (log: AuditLogBuilder, by: string, state: string, id = '') =>
  log.change('a', by, ({ metadata }) => {
    metadata.labels = { ...metadata.labels, 'holdfast.dev/state': state, 'holdfast.dev/claim': id };
  });
const offer = (log: AuditLogBuilder) => label(log, 'holdfast/test', 'free');
const claim = (log: AuditLogBuilder, id = 'one') => label(log, 'claimant', 'claimed', id);
const mark = (log: AuditLogBuilder) =>
  log.change('a', 'holdfast/test', ({ metadata }) => {
    metadata.annotations = { 'holdfast.dev/move': '{}' };
  });
const ready = () => new AuditLogBuilder().createReady(['a']);
const claimed = () => claim(offer(ready()));

test('accepts a release, a second claim after it, and the deletion of a pod that has exited', () => {
  const log = claim(offer(label(claimed(), 'claimant', '')), 'two')
    .fail('a')
    .delete('a');
  expect(checkClaims(log.events, 'claimant')).toEqual({ granted: ['a/one', 'a/two'], violations: [] });
});

test.each<[string, AuditLogBuilder]>([
  ['is claimed twice', claim(claimed(), 'two')],
  ['is claimed while it is not free', claim(ready())],
  ['is claimed while it is not free', claim(offer(ready()).delete('a'))],
  ['is deleted while claimed', claimed().delete('a')],
  ['is updated while claimed', claimed().setImage('a', 'game:2', 'r2')],
  ['is marked while claimed', mark(claimed())],
  ['has its readiness gate closed while claimed', claimed().setGate('a', 'False')],
  ['loses its claim', offer(claimed())],
  ['is offered during a move', mark(offer(ready()))],
  ['is offered during a move', offer(ready()).setGate('a', 'False')],
])('reports a pod that %s', (problem, log) => {
  expect(checkClaims(log.events, 'claimant').violations).toEqual([expect.stringContaining(problem)]);
});
