/** Reads `metadata.managedFields`, which the caches drop. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { type Fields, fieldsOf } from './plain-json.ts';

export interface ManagedFieldsEntry {
  manager: string;
  operation: 'Apply' | 'Update';
  subresource?: string;
  time?: string;
  fieldsV1?: Fields;
}

export const managedFieldsOf = ({ metadata }: KubernetesObject): ManagedFieldsEntry[] =>
  (metadata as { managedFields?: ManagedFieldsEntry[] }).managedFields ?? [];

export const isApplier = ({ operation, subresource }: ManagedFieldsEntry): boolean =>
  operation === 'Apply' && !subresource;

export const ownsSpecField = ({ fieldsV1 }: ManagedFieldsEntry, name: string): boolean =>
  `f:${name}` in fieldsOf(fieldsV1?.['f:spec']);

/** Whether no manager but `self` owns the selector, which then comes from no manifest. Without entries, that is unknown. */
export const isSelectorUnowned = (entries: readonly ManagedFieldsEntry[], self: string): boolean =>
  entries.length > 0 && entries.every((entry) => entry.manager === self || !ownsSpecField(entry, 'selector'));

/** The server-side applier whose manifest has `spec.selector`. */
export const findSelectorApplier = (entries: readonly ManagedFieldsEntry[]): ManagedFieldsEntry | undefined =>
  entries.find((entry) => isApplier(entry) && ownsSpecField(entry, 'selector'));
