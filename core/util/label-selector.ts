/** Formats, parses and evaluates label selectors. The dashboard's browser loads this file, so it imports only types. */
import type { LabelSelector, LabelSelectorRequirement } from '../../crds/kubernetes.ts';

/**
 * Formats a selector for the `labelSelector` query parameter and the scale subresource. Terms are sorted, so that equal
 * selectors produce the same string. An empty selector produces an empty string.
 */
export function formatLabelSelector(selector: LabelSelector): string {
  const equalities = Object.entries(selector.matchLabels ?? {}).map(([key, value]) => `${key}=${value}`);
  const requirements = (selector.matchExpressions ?? []).map(formatRequirement);
  return [...equalities.sort(), ...requirements.sort()].join(',');
}

function formatRequirement({ key, operator, values = [] }: LabelSelectorRequirement): string {
  const list = `(${[...values].sort().join(',')})`;
  switch (operator) {
    case 'In':
      return `${key} in ${list}`;
    case 'NotIn':
      return `${key} notin ${list}`;
    case 'Exists':
      return key;
    case 'DoesNotExist':
      return `!${key}`;
  }
}

const EXISTENCE = /^(!?)\s*([\w./-]+)$/;
const EQUALITY = /^([\w./-]+)\s*(!=|==?)\s*([\w.-]*)$/;
const MEMBERSHIP = /^([\w./-]+)\s+(in|notin)\s*\(([\w.,\s-]*)\)$/;

/** Reads one term of a selector, in kubectl's syntax. */
export function parseRequirement(term: string): LabelSelectorRequirement | undefined {
  const [, negation, name] = EXISTENCE.exec(term) ?? [];
  if (name !== undefined) return { key: name, operator: negation ? 'DoesNotExist' : 'Exists' };
  const [, key, sign = '', text = ''] = EQUALITY.exec(term) ?? MEMBERSHIP.exec(term) ?? [];
  if (key === undefined) return undefined;
  const values = text.split(',').map((value) => value.trim());
  return { key, operator: sign === '!=' || sign === 'notin' ? 'NotIn' : 'In', values };
}

/** As in Kubernetes, `NotIn` also matches if the label is absent. */
export function matchesLabelSelector(
  { matchLabels = {}, matchExpressions = [] }: LabelSelector,
  labels: Labels = {},
): boolean {
  const isEqual = ([key, value]: [string, string]) => labels[key] === value;
  return (
    Object.entries(matchLabels).every(isEqual) && matchExpressions.every((each) => matchesRequirement(each, labels))
  );
}

type Labels = Readonly<Record<string, string>>;

function matchesRequirement({ key, operator, values = [] }: LabelSelectorRequirement, labels: Labels): boolean {
  const value = labels[key];
  switch (operator) {
    case 'In':
      return value !== undefined && values.includes(value);
    case 'NotIn':
      return value === undefined || !values.includes(value);
    case 'Exists':
      return value !== undefined;
    case 'DoesNotExist':
      return value === undefined;
  }
}
