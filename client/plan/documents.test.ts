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

test.for(['a: [open', 'a: *alias', 'a: b: c'])('%s fails only in a kind that is planned', (line) => {
  const rest = `metadata:\n  labels:\n    a: b\n  name: c\ndata:\n  ${line}\n---\n${yaml('b')}`;
  expect(parse(`apiVersion: v1\nkind: ConfigMap\n${rest}`).map((document) => document.object)).toEqual([
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'c' } },
    object('b'),
  ]);
  expect(() => parse(`apiVersion: apps/v1\nkind: Deployment\n${rest}`)).toThrow('f.yaml, document 1');
});
