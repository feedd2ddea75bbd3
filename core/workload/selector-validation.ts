/**
 * Validates a workload's selector. The CRDs reject the same errors (crds/selector.ts). For objects stored under a less
 * strict CRD, dry-run validation reports them.
 */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { LabelSelector, LabelSelectorRequirement } from '../../crds/kubernetes.ts';
import { matchesLabelSelector } from '../util/label-selector.ts';
import { isLabelKey, isLabelValue } from '../util/label-syntax.ts';

const SELECTOR = 'spec.selector';

/**
 * Returns an error message that starts with the field path and has no final period. Returns undefined if the selector
 * is valid and matches the template.
 */
export function validateSelector({ spec: { selector, template } }: Pick<GameWorkload, 'spec'>): string | undefined {
  return (
    validateMatchLabels(selector) ??
    validateMatchExpressions(selector) ??
    validateTemplateLabels(selector, template.metadata?.labels)
  );
}

function validateMatchLabels({ matchLabels = {} }: LabelSelector): string | undefined {
  const invalid = Object.entries(matchLabels).find(([key, value]) => !isLabelKey(key) || !isLabelValue(value));
  return invalid && `${SELECTOR}.matchLabels: ${invalid[0]}=${invalid[1]} is not a valid label`;
}

function validateMatchExpressions({ matchExpressions = [] }: LabelSelector): string | undefined {
  const errors = matchExpressions.map((requirement, index) => {
    const error = validateRequirement(requirement);
    return error && `${SELECTOR}.matchExpressions[${index}].${error}`;
  });
  return errors.find((error) => error !== undefined);
}

function validateRequirement({ key, operator, values = [] }: LabelSelectorRequirement): string | undefined {
  if (!isLabelKey(key)) return `key: ${key} is not a valid label key`;
  const invalid = values.find((value) => !isLabelValue(value));
  if (invalid !== undefined) return `values: ${invalid} is not a valid label value`;
  const takesValues = operator === 'In' || operator === 'NotIn';
  if (takesValues === values.length > 0) return undefined;
  return `values: ${operator} ${takesValues ? 'needs at least one' : 'takes none'}`;
}

/** The workload must select the pods that it creates. */
function validateTemplateLabels(selector: LabelSelector, labels: Record<string, string> = {}): string | undefined {
  const unmet = splitSelector(selector).find(({ termSelector }) => !matchesLabelSelector(termSelector, labels));
  return unmet && `spec.template.metadata.labels: the selector would not match a pod, it requires ${unmet.description}`;
}

interface SelectorTerm {
  description: string;
  /** A selector with only this term. */
  termSelector: LabelSelector;
}

function splitSelector({ matchLabels = {}, matchExpressions = [] }: LabelSelector): SelectorTerm[] {
  const labels = Object.entries(matchLabels).map(
    ([key, value]): SelectorTerm => ({
      description: `the label ${key}=${value}`,
      termSelector: { matchLabels: { [key]: value } },
    }),
  );
  const requirements = matchExpressions.map(
    (requirement): SelectorTerm => ({
      description: describeRequirement(requirement),
      termSelector: { matchExpressions: [requirement] },
    }),
  );
  return [...labels, ...requirements];
}

function describeRequirement({ key, operator, values = [] }: LabelSelectorRequirement): string {
  switch (operator) {
    case 'In':
      return `a label ${key} that is one of ${values.join(', ')}`;
    case 'NotIn':
      return `no label ${key} that is one of ${values.join(', ')}`;
    case 'Exists':
      return `a label ${key}`;
    case 'DoesNotExist':
      return `no label ${key}`;
  }
}
