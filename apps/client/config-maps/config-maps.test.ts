import { expect, test } from 'vitest';
import { revisionTemplateOf } from '../../../core/config-maps/template.ts';
import { aHistory, templateOf } from '../../../test/support/fixtures/revision-history.ts';
import { toHistory } from '../revisions/history.ts';
import { chooseRollbackTarget } from '../revisions/rollback-choice.ts';
import { formatTemplateDiff } from '../revisions/template-diff.ts';
import { trackCatchUp } from './catch-up.ts';
import { type LiveContents, withLiveConfig } from './live.ts';
import { planRestoration } from './restore.ts';

const containers = [{ name: 'game', image: 'game:1', envFrom: [{ configMapRef: { name: 'rules' } }] }];
const template = templateOf('', { containers });
const holding = (hash?: string): LiveContents => new Map([['rules', hash ? { hash, bytes: 1 } : undefined]]);
const FORBIDDEN: LiveContents = new Map();

function aWorkload(hash?: string, source = {}, revisions: { template: typeof template }[] = []) {
  const spec = { template, config: [{ configMap: 'rules', ...source }], updateStrategy: { type: 'InplaceUpdate' } };
  return withLiveConfig(aHistory({ spec }).workload, holding(hash), revisions);
}

const revisionOf = (hash?: string) => revisionTemplateOf(aWorkload(hash));
const rolledBack = aWorkload('c', { rollback: { to: 'b', from: 'c', generation: 1 } }, [{ template: revisionOf('b') }]);

test.each([
  ['an edited ConfigMap', aWorkload('b'), holding('c'), 'c'],
  ['a deleted ConfigMap', aWorkload('b'), holding(), undefined],
  ['what the status has, without permission', aWorkload('b'), FORBIDDEN, 'b'],
  ['what an earlier rollback has replaced, without permission', rolledBack, FORBIDDEN, 'c'],
])('a rollback replaces %s', (_name, workload, live, from) => {
  expect(planRestoration(workload, revisionOf('a'), live)).toHaveProperty('operations', [
    { op: 'replace', path: '/spec/template', value: template },
    { op: 'add', path: '/spec/config', value: [{ configMap: 'rules', rollback: { to: 'a', from, generation: 4 } }] },
  ]);
});

test('spec.config stays as written if the ConfigMap has the content', () => {
  expect(
    planRestoration(aWorkload('a', { reload: false, settleSeconds: 9 }), revisionOf('a'), FORBIDDEN),
  ).toMatchObject({
    operations: [{ path: '/spec/template' }],
    notes: [],
  });
});

test('a revision without contents removes spec.config, and says so', () => {
  expect(planRestoration(aWorkload('a'), template, FORBIDDEN)).toMatchObject({
    operations: [{}, { op: 'remove', path: '/spec/config' }],
    notes: [expect.stringContaining('rules is not rolled back')],
  });
});

test('a rollback does not guess what a ConfigMap holds', () => {
  expect(planRestoration(aWorkload(), revisionOf('a'), FORBIDDEN)).toContain('permission to get ConfigMap rules');
});

test('the default target skips an invalid revision, and undoes an edit that the status lacks', () => {
  const entries = aHistory().entries.map((entry, index) => ({
    ...entry,
    template: revisionOf(['a', undefined, 'c'][index]),
  }));
  const choose = (hash: string) =>
    chooseRollbackTarget(toHistory(withLiveConfig(aWorkload('c'), holding(hash), entries), entries), undefined).number;
  expect([choose('c'), choose('d')]).toEqual([1, 3]);
  expect(planRestoration(aWorkload('a'), revisionOf(), holding('a'))).toContain('invalid');
});

test.each([
  ['has the content', 'a', holding('a'), [true, true]],
  ['lacks an edit', 'a', holding('b'), [false, false]],
  ['lacks a deletion', 'a', holding(), [false, false]],
  ['cannot be checked', 'a', FORBIDDEN, [false, true]],
  ['has a problem', undefined, holding('a'), [false, true]],
])('whether a status that %s counts, at once and after the wait', async (_name, hash, live, expected) => {
  const answers = [false, true].map((hasWaited) =>
    trackCatchUp(
      async () => live,
      () => hasWaited,
    )(aWorkload(hash)),
  );
  expect(await Promise.all(answers)).toEqual(expected);
});

test('a diff says what happens to the containers', () => {
  const [workload, from, to] = [aWorkload('a'), revisionOf('a'), revisionOf('b')];
  expect(formatTemplateDiff({ workload, from, to })).toMatch(/# Containers that restart: game$/);
  expect(formatTemplateDiff({ workload: aHistory().workload, from, to })).toMatch(/# This needs new pods$/);
  expect(formatTemplateDiff({ workload, from, to: revisionTemplateOf(aWorkload('a', { reload: true })) })).toBe(
    '# ConfigMap rules: reload becomes true',
  );
});
