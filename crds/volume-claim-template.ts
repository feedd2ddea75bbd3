/**
 * Volume claim templates of a GameStatefulSet. Only the fields that Holdfast reads are typed; the rest are preserved. A
 * template's name identifies its volumes, so renaming it would give the next pod an empty disk.
 */
import { z } from 'zod';
import { labelMap } from './label.ts';
import { dnsLabel, isDnsLabelInCel } from './primitives.ts';
import { type Rule, withRules } from './rule.ts';

const volumeClaimTemplateSchema = z.looseObject({
  metadata: z
    .looseObject({
      name: dnsLabel.describe(
        'Name of the pod volume, and prefix of the claim names. Must be a DNS label and unique in the list.',
      ),
      labels: labelMap.optional().describe('Labels of the claims.'),
    })
    .describe('Metadata of the claims.'),
  spec: z.looseObject({}).describe('A standard PersistentVolumeClaimSpec.'),
});

export type VolumeClaimTemplate = z.infer<typeof volumeClaimTemplateSchema>;

export const volumeClaimTemplatesSchema = withRules(z.array(volumeClaimTemplateSchema).max(64), [
  {
    cel: 'self.all(one, self.exists_one(other, other.metadata.name == one.metadata.name))',
    message: 'Two claim templates cannot have the same name.',
    reason: 'FieldValueInvalid',
    isValid: (templates) => new Set(templates.map(({ metadata }) => metadata?.name)).size === templates.length,
  },
]);

const IS_KEPT =
  'has(self.volumeClaimTemplates) && self.volumeClaimTemplates.exists(now, now.metadata.name == old.metadata.name)';

/** Attached to the spec, so that it also runs if the whole list is removed. An invalid stored name may be corrected. */
export const volumeClaimTemplateNamesImmutable: Rule<unknown> = {
  cel: `!has(oldSelf.volumeClaimTemplates) || oldSelf.volumeClaimTemplates.all(old, !${isDnsLabelInCel('old.metadata.name')} || (${IS_KEPT}))`,
  message:
    'No claim template can be renamed or removed, because recreated pods would start without their existing volume.',
  reason: 'FieldValueInvalid',
  fieldPath: '.volumeClaimTemplates',
};
