/** Checks that the generated CRDs are structural schemas and have the bounds that keep CEL within its cost budget. */
import { resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { API_GROUP } from './api.ts';
import type { CustomResourceDefinition } from './definition.ts';
import { generatedFiles } from './generate.ts';
import type { StructuralSchema } from './structural.ts';
import { diffGeneratedFiles } from './verify.ts';

const ROOT = resolve(import.meta.dirname, '..');
const MAX_BYTES = 200 * 1024;

interface SchemaEntry {
  path: string;
  node: StructuralSchema;
}

/** Every node of a schema, with its path. */
function* walkSchema(node: StructuralSchema, path: string): Generator<SchemaEntry> {
  yield { path, node };
  for (const [name, child] of Object.entries(node.properties ?? {})) yield* walkSchema(child, `${path}.${name}`);
  if (node.items !== undefined) yield* walkSchema(node.items, `${path}[]`);
  if (node.additionalProperties !== undefined) yield* walkSchema(node.additionalProperties, `${path}.*`);
}

const preservesUnknownFields = (node: StructuralSchema) => node['x-kubernetes-preserve-unknown-fields'] === true;
const isIntOrString = (node: StructuralSchema) => node['x-kubernetes-int-or-string'] === true;
const rulesOf = (node: StructuralSchema) => node['x-kubernetes-validations'] ?? [];
const isOneSentence = (text: string | undefined) => /^[^\n]+[^.\n]\.$/.test(text ?? '') && (text ?? '').length <= 200;

/** Each rule returns true for a valid node. */
const STRUCTURAL_RULES: Record<string, (node: StructuralSchema) => boolean> = {
  'has a type unless it is int-or-string': (node) => (node.type === undefined) === isIntOrString(node),
  'does not have both properties and additionalProperties': (node) =>
    node.properties === undefined || node.additionalProperties === undefined,
  'an object declares its fields or preserves unknown fields': (node) =>
    node.type !== 'object' ||
    preservesUnknownFields(node) ||
    node.maxProperties === 0 ||
    (node.properties ?? node.additionalProperties) !== undefined,
  'required fields are declared': (node) => (node.required ?? []).every((name) => node.properties?.[name]),
  'an array has items and maxItems': (node) =>
    node.type !== 'array' || (node.items !== undefined && node.maxItems !== undefined),
  'a map has maxProperties': (node) => node.additionalProperties === undefined || node.maxProperties !== undefined,
  'a string has maxLength or enum': (node) =>
    node.type !== 'string' || node.maxLength !== undefined || node.enum !== undefined,
  'list-map keys are required or defaulted fields of the items': (node) =>
    (node['x-kubernetes-list-type'] === 'map') === (node['x-kubernetes-list-map-keys'] !== undefined) &&
    (node['x-kubernetes-list-map-keys'] ?? []).every(
      (key) => node.items?.required?.includes(key) || node.items?.properties?.[key]?.default !== undefined,
    ),
  'a pattern is RE2-compatible': (node) => !/\(\?[=!<]|\\[1-9]/.test(node.pattern ?? ''),
  'a rule has CEL, a reason and a message of one sentence': (node) =>
    rulesOf(node).every((rule) => rule.rule && rule.reason && isOneSentence(rule.message)),
  "a rule's fieldPath exists": (node) =>
    rulesOf(node).every(({ fieldPath }) => fieldPath === undefined || hasField(node, fieldPath)),
};

function hasField(node: StructuralSchema, fieldPath: string): boolean {
  const names = fieldPath.split('.').slice(1);
  return names.reduce<StructuralSchema | undefined>((at, name) => at?.properties?.[name], node) !== undefined;
}

describe.each(generatedFiles())('$path', ({ content }) => {
  const crd = parse(content) as CustomResourceDefinition;
  const schema = crd.spec.versions[0]?.schema.openAPIV3Schema ?? {};
  const all = [
    ...walkSchema(schema.properties?.spec ?? {}, 'spec'),
    ...walkSchema(schema.properties?.status ?? {}, 'status'),
  ].filter(({ node }) => Object.keys(node).length > 0);

  test.each(Object.entries(STRUCTURAL_RULES))('every field: %s', (_, isValid) => {
    expect(all.filter(({ node }) => !isValid(node)).map(({ path }) => path)).toEqual([]);
  });

  test('every field has a description, in place or where a repeated object refers to', () => {
    const descriptions = new Map(all.map(({ path, node }) => [path, node.description]));
    for (const { path, node } of all) {
      const first = /For its fields, see `(.+)`\.$/.exec(node.description ?? '')?.[1];
      if (first === undefined) continue;
      for (const field of walkSchema(node, '')) {
        if (field.path !== '') descriptions.set(path + field.path, descriptions.get(first + field.path));
      }
    }
    const fields = all.flatMap(({ path, node }) => Object.keys(node.properties ?? {}).map((name) => `${path}.${name}`));
    expect(fields.filter((path) => !descriptions.get(path))).toEqual([]);
  });

  // A new default would change the objects that the BCS operators stored.
  if (crd.spec.group === API_GROUP) {
    test('defaults only spec.replicas and status.observedGeneration', () => {
      const defaults = all
        .filter(({ node }) => node.default !== undefined)
        .map(({ path, node }) => [path, node.default]);
      const workloadDefaults = [
        ['spec.replicas', 1],
        ['status', { observedGeneration: -1 }],
      ];
      const others = schema.properties?.spec?.properties?.images ? [['status', { observedGeneration: -1 }]] : [];
      // The default of a map's values adds no field. It only replaces a null.
      const ofFields = defaults.filter(([path]) => !String(path).endsWith('.*'));
      expect(ofFields).toEqual(schema.properties?.spec?.properties?.replicas ? workloadDefaults : others);
    });
  }

  test('is smaller than 200 KiB', () => {
    expect(Buffer.byteLength(content)).toBeLessThan(MAX_BYTES);
  });
});

test('preserves unknown fields only in pod templates, claim templates and Job specs', () => {
  const crds = generatedFiles().map(({ content }) => parse(content) as CustomResourceDefinition);
  const preserving = crds.flatMap((crd) => {
    const schema = crd.spec.versions[0]?.schema.openAPIV3Schema ?? {};
    return [...walkSchema(schema, crd.metadata.name.split('.')[0] ?? '')].filter(({ node }) =>
      preservesUnknownFields(node),
    );
  });
  const template = ['', '.metadata', '.spec', '.spec.containers[]'].map((suffix) => `spec.template${suffix}`);
  const claims = ['', '.metadata', '.spec'].map((suffix) => `spec.volumeClaimTemplates[]${suffix}`);
  const jobs = ['', ...template.map((suffix) => suffix.slice('spec'.length))].map(
    (suffix) => `spec.metrics[].provider.job.spec${suffix}`,
  );
  expect(preserving.map(({ path }) => path)).toEqual([
    ...template.map((suffix) => `gamedeployments.${suffix}`),
    ...[...template, ...claims].map((suffix) => `gamestatefulsets.${suffix}`),
    ...['hooktemplates', 'hookruns'].flatMap((kind) => jobs.map((suffix) => `${kind}.${suffix}`)),
  ]);
});

test('the committed CRDs are up to date', async () => {
  expect(await diffGeneratedFiles(ROOT)).toBe('');
});
