import { expect, test } from 'vitest';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { type ChangeSources, describeStart, findChange } from './change.ts';
import type { RolloutStart } from './state.ts';

const NOW_MS = Date.parse('2026-01-01T12:00:00Z');
const template = (game: object, ...others: object[]) =>
  ({ spec: { containers: [{ name: 'game', image: 'game:1', ...game }, ...others] } }) as PodTemplateSpec;

const owner = (manager: string, time: string, game: object) => ({
  manager,
  time: `2026-01-01T${time}:00Z`,
  fieldsV1: { 'f:spec': { 'f:template': { 'f:spec': { 'f:containers': { 'k:{"name":"game"}': game } } } } },
});

function changeOf(before: PodTemplateSpec | undefined, after: PodTemplateSpec, metadata = {}, rest = {}) {
  const live = { metadata, spec: { template: after } } as ChangeSources['live'];
  return findChange({ live, before, after, nowMs: NOW_MS, ...rest });
}

const env = (...names: string[]) => ({ env: names.map((name) => ({ name, value: 'secret' })) });

test.each<[object, object, string[]]>([
  [env('A'), { env: [{ name: 'A', value: 'other' }] }, ['env[A].value']],
  [env('A', 'B'), env('B', 'C'), ['env[A]', 'env[C]']],
  [env('A', 'B'), env('B', 'A'), ['env']],
  [env('A', 'A'), env('A'), ['env']],
  [env('A'), env('A', 'constructor'), ['env[constructor]']],
  [{ args: ['--key=1'] }, { args: ['--key=2'] }, ['args']],
  [{}, { resources: { limits: { 'nvidia.com/gpu': 1 } } }, ['resources.limits["nvidia.com/gpu"]']],
  [{ resources: { limits: { cpu: '1' } } }, { resources: { limits: { cpu: '1000m' } } }, []],
])('from %j to %j, the paths are %j', (before, after, paths) => {
  expect(changeOf(template(before), template(after)).paths).toEqual(
    paths.map((path) => `spec.containers[game].${path}`),
  );
});

test('names the images of changed and added containers', () => {
  expect(changeOf(template({}), template({ image: 'game:2' }, { name: 'proxy', image: 'proxy:1' }))).toMatchObject({
    images: [
      { container: 'game', before: 'game:1', after: 'game:2' },
      { container: 'proxy', before: undefined, after: 'proxy:1' },
    ],
  });
});

const CLI = (time: string) => ({ ...owner('holdfast-cli', time, {}), fieldsV1: {} });

test.each([
  [
    'the owner of the changed field',
    [owner('helm', '11:59', { 'f:name': {} }), owner('ci', '11:00', { 'f:image': {} })],
    ['ci'],
  ],
  [
    'the CLI, which has returned the field',
    [owner('helm', '11:00', { 'f:image': {} }), CLI('11:30')],
    ['holdfast-cli'],
  ],
  ['a tool that followed the CLI', [owner('helm', '11:59', { 'f:image': {} }), CLI('11:30')], ['helm']],
  ['the CLI, if the field has no owner', [CLI('12:00')], ['holdfast-cli']],
  ['nobody, if the edit of the CLI is old too', [CLI('11:00')], []],
])('the editor is %s', (_, managedFields, editors) => {
  expect(changeOf(template({}), template({ image: 'game:2' }), { managedFields }).editors).toEqual(editors);
});

const CAUSE = { annotations: { 'kubernetes.io/change-cause': 'TICKET-7' } };

test('a cause that the earlier revision has too is marked', () => {
  const change = changeOf(template({}), template({ image: 'game:2' }), CAUSE, { beforeCause: 'TICKET-7' });
  expect(describeStart({} as RolloutStart, change)).toContain(
    '- Change cause: `TICKET-7`, the same as before this edit',
  );
});

test('the cause and the editor of a later edit are not taken', () => {
  const live = { metadata: CAUSE, spec: { template: template({ image: 'game:3' }) } };
  expect(changeOf(template({}), template({ image: 'game:2' }), {}, { live })).not.toHaveProperty('cause');
});

test('lists ten paths, and counts the others', () => {
  const change = changeOf(template({}), template(env(...Array.from({ length: 500 }, (_, index) => `V${index}`))));
  expect(describeStart({} as RolloutStart, change)).toContain('`spec.containers[game].env[V9]` and 490 more');
});

test('the details stay small with the most ConfigMaps and many long keys', () => {
  const names = Array.from({ length: 100 }, () => 'k'.repeat(253));
  const content = { configMap: 'rules', hash: 'a' };
  const edit = { before: content, after: content, keys: { added: names, changed: names, removed: names } };
  const change = changeOf(template({}), template({}), {}, { configMaps: Array.from({ length: 16 }, () => edit) });
  const details = describeStart({} as RolloutStart, change);
  expect(details).toContain('11 more ConfigMaps changed');
  expect(details.length).toBeLessThan(6_000);
});
