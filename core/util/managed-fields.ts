/** Reads `metadata.managedFields`, which the caches drop. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { type Fields, fieldsOf } from './plain-json.ts';

export interface ManagedFieldsEntry {
  manager: string;
  operation: 'Apply' | 'Update';
  subresource?: string;
  fieldsV1?: Fields;
}

export const managedFieldsOf = ({ metadata }: KubernetesObject): ManagedFieldsEntry[] =>
  (metadata as { managedFields?: ManagedFieldsEntry[] }).managedFields ?? [];

export const isApplier = ({ operation, subresource }: ManagedFieldsEntry): boolean =>
  operation === 'Apply' && !subresource;

/** The server-side applier whose manifest has `spec.selector`. */
export const findSelectorApplier = (entries: readonly ManagedFieldsEntry[]): ManagedFieldsEntry | undefined =>
  entries.find((entry) => isApplier(entry) && 'f:selector' in fieldsOf(entry.fieldsV1?.['f:spec']));
