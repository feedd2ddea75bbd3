/** Finds who made an edit. Kubernetes records the field manager, which is the name of a tool, and not the user. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { managedFieldsOf } from '../util/managed-fields.ts';
import { type Fields, fieldsOf, parseObject } from '../util/plain-json.ts';
import { truncateList } from '../util/truncate.ts';
import { quote } from './text.ts';

/** Field names. An object selects the item of a list that has that name. */
export type FieldPath = readonly (string | { name: string })[];

const MAX_LISTED = 3;

/**
 * Returns the field managers that own any of these fields, the latest first. A removed field has no owner. The caches
 * drop `managedFields`, so pass an object from the API server.
 */
export function findEditors(live: KubernetesObject, paths: readonly FieldPath[]): string[] {
  const owners = managedFieldsOf(live)
    .filter(({ subresource, fieldsV1 = {} }) => subresource !== 'status' && paths.some((path) => owns(fieldsV1, path)))
    .toSorted((left, right) => (right.time ?? '').localeCompare(left.time ?? ''));
  return [...new Set(owners.map(({ manager }) => manager))];
}

function owns(node: Fields, [step, ...rest]: FieldPath): boolean {
  if (step === undefined) return true;
  // A list without keys is owned as a whole.
  if (typeof step !== 'string' && Object.keys(node).length === 0) return true;
  return Object.entries(node).some(([key, child]) => selects(step, key) && owns(fieldsOf(child), rest));
}

const selects = (step: FieldPath[number], key: string): boolean =>
  typeof step === 'string'
    ? key === `f:${step}`
    : key.startsWith('k:') && parseObject(key.slice(2))?.name === step.name;

/** "field manager `helm`" */
export function describeEditors(managers: readonly string[]): string {
  if (managers.length === 0) return 'an unknown field manager';
  return `field manager${managers.length > 1 ? 's' : ''} ${truncateList(managers, MAX_LISTED, (each) => quote(each, 64))}`;
}
