import { describe, expect, it } from 'vitest';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { Random } from '../../test/model/random.ts';
import { withContents } from '../config-maps/template.ts';
import { findEqualRevision, revisionName } from '../revisions/revisions.ts';
import { diffRevisions } from './in-place/diff.ts';
import { equalGameTemplates } from './variable-order.ts';

type Variable = { name: string; value: string };

const variables = (text: string): Variable[] =>
  text.split(' ').map((each) => ({ name: each.split('=')[0]!, value: each.split('=')[1]! }));
const templateWith = (fields: object): PodTemplateSpec => ({
  spec: { containers: [{ name: 'game', image: 'game:1', ...fields }] },
});
const templateOf = (text: string, fields = {}): PodTemplateSpec => templateWith({ env: variables(text), ...fields });

it.each([
  ['A=1 B=2', 'B=2 A=1', true],
  ['A=1 B=$(A) C=3', 'C=3 A=1 B=$(A)', true],
  ['A=1 B=$$(A)', 'B=$$(A) A=1', true],
  ['A=$(PATH) B=$(PATH)', 'B=$(PATH) A=$(PATH)', true],
  ['A=1 A=2 B=3', 'B=3 A=1 A=2', true],
  ['A=1 B=$(A)', 'B=$(A) A=1', false],
  ['A=1 B=$$$(A)', 'B=$$$(A) A=1', false],
  ['A=1 A=2', 'A=2 A=1', false],
  ['A=1 B=$(A) A=2', 'A=1 A=2 B=$(A)', false],
  ['A=1 B=2', 'B=1 A=2', false],
])('%s and %s give the same environment: %s', (left, right, isSame) => {
  expect(equalGameTemplates(templateOf(left), templateOf(right))).toBe(isSame);
  expect(diffRevisions(templateOf(left), templateOf(right)).kind).toBe(isSame ? 'none' : 'other');
});

it('never takes two orders for equal if the kubelet would give them different values', () => {
  const expand = (env: Variable[]): object => {
    const values: Record<string, string> = {};
    for (const { name, value } of env) values[name] = value.replace(/\$\((\w)\)/g, (all, key) => values[key] ?? all);
    return values;
  };
  const random = new Random(1);
  const name = (): string => random.pick([...'ABCDEF'])!;
  let equal = 0;
  for (let round = 0; round < 500; round += 1) {
    const env = [1, 2, 3, 4].map((n) => ({ name: name(), value: random.chance(0.4) ? `${n}$(${name()})` : `${n}` }));
    const moved = env.slice(1).toSpliced(1 + random.below(3), 0, env[0]!);
    if (!equalGameTemplates(templateWith({ env }), templateWith({ env: moved }))) continue;
    equal += 1;
    expect(expand(moved)).toEqual(expand(env));
  }
  expect(equal).toBeGreaterThan(100);
});

it('ignores empty values and defaults, but not the order of envFrom', () => {
  const field = (more = {}) => ({ name: 'POD', valueFrom: { fieldRef: { fieldPath: 'metadata.name', ...more } } });
  const written = templateWith({ env: [field({ apiVersion: 'v1' }), { name: 'A', value: '' }] });
  expect(equalGameTemplates(written, templateWith({ env: [{ name: 'A' }, field()] }))).toBe(true);
  expect(equalGameTemplates(templateWith({ env: [] }), templateWith({}))).toBe(true);
  const envFrom = [{ secretRef: { name: 'a' } }, { secretRef: { name: 'b' } }];
  expect(equalGameTemplates(templateWith({ envFrom }), templateWith({ envFrom: envFrom.toReversed() }))).toBe(false);
});

it('covers init containers, and variables from versioned ConfigMaps', () => {
  const build = (names: string[], hash = 'one'): PodTemplateSpec => {
    const env = names.map((name) => ({ name, valueFrom: { configMapKeyRef: { name, key: 'key' } } }));
    const spec = { ...templateWith({}).spec, initContainers: [{ name: 'init', env }] };
    return withContents(
      { spec },
      names.map((configMap) => ({ configMap, hash: configMap + hash })),
    );
  };
  expect(equalGameTemplates(build(['a', 'b']), build(['b', 'a']))).toBe(true);
  expect(equalGameTemplates(build(['a', 'b']), build(['b', 'a'], 'two'))).toBe(false);
});

it('a new order does not keep a new image from being updated in place', () => {
  expect(diffRevisions(templateOf('A=1 B=2'), templateOf('B=2 A=1', { image: 'game:2' })).kind).toBe('images');
});

describe('revisions', () => {
  const history = ['A=1 B=2 C=3', 'B=2 A=1 C=3', 'A=2'].map((text, number) => ({
    name: `r${number}`,
    number,
    template: templateOf(text),
    createdAt: `2026-01-0${number + 1}T00:00:00Z`,
  }));

  it.each([
    ['C=3 B=2 A=1', 'r0'],
    ['B=2 A=1 C=3', 'r1'],
  ])('%s reuses %s', (text, name) => {
    expect(findEqualRevision(history, templateOf(text), new Set(), undefined)?.name).toBe(name);
  });

  it('keep the names that 0.8.0 gave them', () => {
    expect(revisionName('zone', templateOf('B=2 A=1'), 0)).toBe('zone-g4wpp4h');
  });
});
