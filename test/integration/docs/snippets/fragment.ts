/** Checks that a YAML fragment fits the chart's values, the canary annotation, or some place in some kind. */
import { parseAllDocuments } from 'yaml';
import { isFields } from '../../../../core/util/plain-json.ts';
import { CANARY_ANNOTATION } from '../../../../crds/api.ts';
import { readCanarySettings } from '../../../../crds/canary-annotation.ts';
import type { StructuralSchema } from '../../../../crds/structural.ts';
import { checkChartValues } from './chart-values.ts';
import { KIND_SCHEMAS } from './kind-schemas.ts';

/** The fragments whose schemas this test lacks, by their first key or their first two, with their owner. */
const FOREIGN: Readonly<Record<string, string>> = {
  shutdownGracePeriod: "the kubelet's configuration",
  packages: 'cloud-init',
  patches: 'Kustomize',
  generatorOptions: 'Kustomize',
  nameReference: 'Kustomize',
  'spec.healthCheckExprs': "Flux's Kustomization",
  'spec.upgrade': "Flux's HelmRelease",
  'spec.ignoreDifferences': "Argo CD's Application",
  '0.matches': "the Gateway API's HTTPRoute",
};

interface Place {
  path: string;
  schema: StructuralSchema;
}

function listPlaces(schema: StructuralSchema, path: string): Place[] {
  const element = schema.items ?? schema.additionalProperties;
  const below = Object.entries(schema.properties ?? {}).flatMap(([name, field]) =>
    listPlaces(field, `${path}.${name}`),
  );
  // A map, or an object without known fields, would accept any fragment.
  const here = (schema.items ?? schema).properties === undefined ? [] : [{ path, schema }];
  return [...here, ...below, ...(element === undefined ? [] : listPlaces(element, path))];
}

const PLACES = [...KIND_SCHEMAS].flatMap(([kind, schema]) => listPlaces(schema, kind));

function hasType(value: unknown, schema: StructuralSchema): boolean {
  if (schema['x-kubernetes-int-or-string']) return Number.isInteger(value) || typeof value === 'string';
  if (schema.type === 'integer') return Number.isInteger(value);
  return schema.type === undefined || schema.type === (Array.isArray(value) ? 'array' : typeof value);
}

function isAllowed(value: unknown, { enum: values, pattern = '', minimum, maximum }: StructuralSchema): boolean {
  if (typeof value === 'number') return value >= (minimum ?? value) && value <= (maximum ?? value);
  return typeof value !== 'string' || ((values?.includes(value) ?? true) && new RegExp(pattern).test(value));
}

function findField(schema: StructuralSchema, name: string): StructuralSchema | undefined {
  if (schema.properties !== undefined) return schema.properties[name];
  const acceptsAny = schema.type === undefined || schema['x-kubernetes-preserve-unknown-fields'];
  return acceptsAny ? {} : schema.additionalProperties;
}

/** A fragment may leave out required fields, and a patch removes a field with null. */
function findMismatches(value: unknown, schema: StructuralSchema, path: string): string[] {
  if (value === null) return [];
  if (!hasType(value, schema) || !isAllowed(value, schema)) return [`${path}: cannot be ${JSON.stringify(value)}`];
  if (Array.isArray(value)) return value.flatMap((item) => findMismatches(item, schema.items ?? {}, path));
  if (!isFields(value)) return [];
  return Object.entries(value).flatMap(([name, child]) => {
    if (name === CANARY_ANNOTATION) return checkCanary(String(child));
    const field = findField(schema, name);
    return field === undefined ? [`${path}.${name}: unknown field`] : findMismatches(child, field, `${path}.${name}`);
  });
}

function checkCanary(text: string): string[] {
  const settings = readCanarySettings({ metadata: { name: 'web', annotations: { [CANARY_ANNOTATION]: text } } });
  return typeof settings === 'string' ? [settings] : [];
}

/** A fragment of the annotation may show weights without the `traffic` that they need. */
const fitsCanary = (value: unknown): boolean =>
  isFields(value) &&
  [value, { traffic: { stableService: 'web', canaryService: 'web-canary' }, ...value }].some(
    (settings) => checkCanary(JSON.stringify(settings)).length === 0,
  );

function isForeign(value: unknown): boolean {
  const [first, child] = Object.entries(value ?? {})[0] ?? [];
  return `${first}` in FOREIGN || `${first}.${Object.keys(child ?? {})[0]}` in FOREIGN;
}

function checkDocument(value: unknown): string[] {
  const asValues = checkChartValues(value);
  const attempts = PLACES.map(({ schema, path }) => ({ path, problems: findMismatches(value, schema, path) }));
  if (asValues.length === 0 || attempts.some(({ problems }) => problems.length === 0)) return [];
  if (fitsCanary(value) || isForeign(value)) return [];
  // The place that was meant is probably the one with a mistake furthest inside the fragment.
  const depthOf = ({ path, problems }: (typeof attempts)[number]): number =>
    Math.min(...problems.map((problem) => problem.slice(path.length, problem.indexOf(':')).split('.').length)) -
    problems.length;
  const [nearest] = [...attempts, { path: 'values', problems: asValues }].sort((a, b) => depthOf(b) - depthOf(a));
  return [`fits no schema; nearest: ${nearest?.problems.join('; ')}`];
}

export const checkFragment = (text: string): string[] =>
  parseAllDocuments(text).flatMap((document) =>
    document.errors.length > 0 ? document.errors.map(({ message }) => message) : checkDocument(document.toJS()),
  );
