/**
 * Finds unknown fields in the parts of a template that are not copied to the pod or claim. The API server never sees
 * those, so a dry run cannot report them.
 */
import type { GameWorkload } from '../../crds/game-workload.ts';
import { isGameStatefulSet } from '../kinds.ts';
import { fieldsOf } from '../util/plain-json.ts';

const POD_TEMPLATE_FIELDS = ['metadata', 'spec'];
const CLAIM_TEMPLATE_FIELDS = ['apiVersion', 'kind', 'metadata', 'spec', 'status'];
const METADATA_FIELDS = [
  ...['name', 'generateName', 'namespace', 'labels', 'annotations', 'finalizers', 'ownerReferences', 'managedFields'],
  ...['uid', 'resourceVersion', 'generation', 'selfLink'],
  ...['creationTimestamp', 'deletionTimestamp', 'deletionGracePeriodSeconds'],
];

const findOthers = (value: unknown, known: string[], path: string): string[] =>
  Object.keys(fieldsOf(value)).flatMap((key) => (known.includes(key) ? [] : [`${path}.${key}`]));

const checkTemplate = (template: { metadata?: unknown }, known: string[], path: string): string[] => [
  ...findOthers(template, known, path),
  ...findOthers(template.metadata, METADATA_FIELDS, `${path}.metadata`),
];

/** Returns the paths of the unknown fields outside each template's `spec`. */
export function findUnknownTemplateFields(workload: GameWorkload): string[] {
  const claims = isGameStatefulSet(workload) ? (workload.spec.volumeClaimTemplates ?? []) : [];
  return [
    ...checkTemplate(workload.spec.template, POD_TEMPLATE_FIELDS, 'spec.template'),
    ...claims.flatMap((claim, index) =>
      checkTemplate(claim, CLAIM_TEMPLATE_FIELDS, `spec.volumeClaimTemplates[${index}]`),
    ),
  ];
}
