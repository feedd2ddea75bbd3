/** Search attributes must be registered before a worker starts, because an unknown one fails the workflow task. */
import { defineSearchAttributeKey, SearchAttributeType } from '@temporalio/common';

export const workloadAttribute = defineSearchAttributeKey('HoldfastWorkload', SearchAttributeType.KEYWORD);
export const phaseAttribute = defineSearchAttributeKey('HoldfastPhase', SearchAttributeType.KEYWORD);
export const stepAttribute = defineSearchAttributeKey('HoldfastStep', SearchAttributeType.INT);
export const pausedAttribute = defineSearchAttributeKey('HoldfastPaused', SearchAttributeType.BOOL);

/** Types are spelled as `temporal operator search-attribute create` expects them. */
export const SEARCH_ATTRIBUTES = [
  { name: workloadAttribute.name, type: 'Keyword' },
  { name: phaseAttribute.name, type: 'Keyword' },
  { name: stepAttribute.name, type: 'Int' },
  { name: pausedAttribute.name, type: 'Bool' },
] as const;
