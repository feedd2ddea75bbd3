import { expect, test } from 'vitest';
import { parseManifests } from './documents.ts';
import { selectTargets } from './targets.ts';

const object = (name: string) => ({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name } });
const yaml = (name: string) => `apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: ${name}\n`;
const json = (value: object) => JSON.stringify(value, null, '\t');
const parse = (input: string | Buffer) => parseManifests('f.yaml', Buffer.from(input));
const BOTH = `${yaml('a')}---\n${yaml('b')}`;
const UTF_16 = Buffer.from(`\uFEFF${BOTH}`, 'utf16le');

test.for<[string, string | Buffer]>([
  ['empty documents', `---\n# Source: x\n---\n${BOTH}---\n`],
  ['CRLF', BOTH.replaceAll('\n', '\r\n')],
  ['a byte order mark in each of two joined files', `\uFEFF${yaml('a')}\uFEFF---\n${yaml('b')}`],
  ['UTF-16LE', UTF_16],
  ['UTF-16BE', Buffer.from(UTF_16).swap16()],
  ['concatenated JSON', `${json(object('a'))}${json(object('b'))}\n`],
  ['JSON documents', `${json(object('a'))}\n---\n${json(object('b'))}`],
  ['a List', json({ apiVersion: 'v1', kind: 'List', items: [object('a'), object('b')] })],
  [
    'a typed list',
    json({ apiVersion: 'apps/v1', kind: 'DeploymentList', items: [{ metadata: { name: 'a' } }, object('b')] }),
  ],
])('reads %s', ([, input]) => {
  expect(parse(input).map((document) => document.object)).toEqual([object('a'), object('b')]);
});

test('reads scalars and merge keys as Kubernetes does', () => {
  const [document] = parse(
    `${yaml('a')}x: &x { a: [yes, Off, 0644, 1_000, 04:00, 2026-01-01, e3, "no"] }\nz: { <<: *x }`,
  );
  expect(document?.object.z).toEqual({ a: [true, false, 420, 1000, '04:00', '2026-01-01', 'e3', 'no'] });
});

test.for([
  [`${yaml('a')}---\nvalue: "hunter2" hunter2\n`, 'f.yaml, document 2, line 6, column 18: Unexpected text'],
  ['value: *hunter2', 'f.yaml, document 1: an alias (*name) or merge key (<<) cannot be resolved'],
  [`${yaml('a')}---\nhunter2`, 'f.yaml, document 2: must be an object with apiVersion and kind'],
  ['{"apiVersion": "v1", "kind": "List", "items": [{"apiVersion": "v1"}]}', 'f.yaml, items[0]: kind is not set'],
  [yaml('a').replace('apps/v1', 'v1'), 'f.yaml: apiVersion must be apps/v1'],
  [yaml('a').replace('Deployment', 'Deplyment'), 'f.yaml: apps/v1 has no kind Deplyment'],
  ['{apiVersion: holdfast.dev/v1alpha1, kind: Relase}', 'f.yaml: holdfast.dev/v1alpha1 has no kind Relase'],
  [yaml('123'), 'f.yaml: metadata.name must be set to a string'],
  [`${yaml('a')}  labels: { v: 1.0 }`, 'f.yaml: metadata.labels["v"] must be a string: put its value in quotes'],
  [`${yaml('a')}  namespace: eu`, 'f.yaml: metadata.namespace is eu, which does not match the requested namespace us'],
])('refuses %j', ([input, message]) => {
  const select = () => selectTargets(parse(input!), { namespace: 'us', isExplicit: true });
  expect(select).toThrow(expect.objectContaining({ message }));
});

test("skips another project's Release, and lets a manifest override the context's namespace", () => {
  const other = 'apiVersion: helm.crossplane.io/v1beta1\nkind: Release\nmetadata: { name: db }';
  const documents = parse(`${yaml('a')}  namespace: eu\n---\n${yaml('b')}---\n${other}`);
  const { targets, skipped } = selectTargets(documents, { namespace: 'us', isExplicit: false });
  expect(targets.map(({ manifest }) => manifest.metadata.namespace)).toEqual(['eu', 'us']);
  expect(skipped).toEqual([{ kind: 'Release', name: 'db' }]);
});

test.for<[string, unknown]>([
  ['data:\n  a: "one\n  two\n\nthree"\n', { a: 'one two\nthree' }],
  [`data:\n  a: '{\n    "x": ''1''\n  }'\n`, { a: `{ "x": '1' }` }],
  ['data:\n  a: [\n  "b",\n  c, "d\ne"\n]\n  f: {\n g: h\n}\n', { a: ['b', 'c', 'd e'], f: { g: 'h' } }],
  ['data:\n  b: |\n    "[\n  a: "x"# comment\n  c: [\n  1]\n', { a: 'x', b: '"[\n', c: [1] }],
])('reads %j as kubectl does', ([text, data]) => {
  const documents = parse(`${yaml('a')}${text}---\n${yaml('b')}`);
  expect(documents.map((document) => document.object)).toEqual([{ ...object('a'), data }, object('b')]);
});

const withData = (kind: string, line: string) =>
  `apiVersion: v1\nkind: ${kind}\nmetadata:\n  labels:\n    a: b\n\n  name: c\ndata:\n${line}\n---\n${yaml('b')}`;
const BAD_LINES = ['  a: [open', '  a: *alias', '  a: b: c', '  a: b\n\tc: d'];

test.for(BAD_LINES)('%j fails in each kind that the plan uses', (line) => {
  for (const kind of ['Deployment', 'ConfigMap', 'configmap', 'Secret', 'SealedSecret', 'StatefulSet', 'Job', 'List'])
    expect(() => parse(withData(kind, line)), kind).toThrow('f.yaml, document 1');
});

test.for(BAD_LINES)('with %j, another kind keeps its identity', (line) => {
  expect(parse(withData('Role', line))).toMatchObject([
    {
      object: { apiVersion: 'v1', kind: 'Role', metadata: { labels: { a: 'b' }, name: 'c' } },
      parseError: expect.stringContaining('f.yaml, document 1'),
    },
    { object: object('b'), parseError: undefined },
  ]);
});

test.for([
  'metadata:\n  name: a\n\tnamespace: b\n',
  'metadata:\n  labels: {}\nrules: [open\n',
  `metadata:\n  name: a\nrules: [open\n${yaml('b')}`,
])('no kind passes without an identity, as in %j', (rest) => {
  expect(() => parse(`apiVersion: v1\nkind: Role\n${rest}`)).toThrow('f.yaml, document 1');
});

const configMap = (rest: string) => `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n${rest}`;
const select = (input: string) => selectTargets(parse(input), { namespace: 'us', isExplicit: true });

test.for([
  ['{apiVersion: v1, kind: ConfigMap, data: {a: b}}', 'metadata.name must be set to a string'],
  ['{apiVersion: v1, kind: Secret, metadata: {name: 7}}', 'metadata.name must be set to a string'],
  ['{apiVersion: apps/v1, kind: StatefulSet, metadata: {}}', 'metadata.name must be set to a string'],
  [configMap('  namespace: 7'), 'metadata.namespace must be a string'],
  [configMap('').replace('ConfigMap', 'Configmap'), 'kind must be ConfigMap'],
  [configMap('').replace('v1', 'core/v1'), 'apiVersion must be v1'],
  [configMap('data:\n  a: b\nc: d'), 'a ConfigMap has no field "c"'],
  [configMap('data: {}').replace('ConfigMap', 'ConfgMap'), 'v1 has no kind ConfgMap'],
  [configMap('Data:\n  a: b'), 'a ConfigMap has no field "Data"'],
  [configMap('data:\n  a=b'), 'data must be a map'],
  [configMap('stringData: [a]').replace('ConfigMap', 'Secret'), 'stringData must be a map'],
])('refuses %j, although it is not planned', ([input, message]) => {
  expect(() => select(input!)).toThrow(expect.objectContaining({ message: `f.yaml: ${message}` }));
});

test.for([
  '{apiVersion: batch/v1, kind: Job, metadata: {generateName: migrate-}}',
  '{apiVersion: kustomize.config.k8s.io/v1beta1, kind: Kustomization}',
  '{apiVersion: secretmanager.aws.upbound.io/v1beta1, kind: Secret, metadata: {name: a}, spec: {}}',
  configMap('sops: {}').replace('ConfigMap', 'Secret'),
  `---\n# Source: game/templates/rules.yaml\n${configMap('type: Opaque')}`,
  configMap('  namespace: eu\nimmutable: true\ndata:'),
])('skips %j', (input) => {
  expect(select(input).skipped).toHaveLength(1);
});

const nest = (levels: number) => `${'['.repeat(levels)}1${']'.repeat(levels)}`;

test.for<[string, (levels: number) => string]>([
  ['flow lists', (levels) => `${yaml('a')}x: ${nest(levels)}`],
  ['block lists', (levels) => `${yaml('a')}x:\n${'- '.repeat(levels)}1`],
  ['JSON', (levels) => `{"apiVersion": "v1", "kind": "A", "x": ${nest(levels)}}`],
])('%s may have 200 levels', ([, build]) => {
  expect(parse(build(199))).toHaveLength(1);
  for (const levels of [201, 100_000]) expect(() => parse(build(levels))).toThrow(/^f\.yaml.* limit of 200 levels$/);
});
