/**
 * Tells the API server which pods are servers, so that it needs Holdfast for no others. The leader writes these rules and
 * match conditions. The chart renders neither, so an installation that has never run refuses nothing.
 */
import { EVICTION_WEBHOOK } from '../../crds/api.ts';
import type { LabelSelector, Webhook } from '../../crds/kubernetes.ts';
import { DOCTOR_PROBE } from '../admission/doctor-probe.ts';

/** The entries of each namespace. The expressions hold it as JSON, which is also CEL. */
export type Lists = Map<string, string[]>;

export interface Reach {
  /** Regular expressions for the names of servers. Each is literal up to its first bracket. */
  names: Lists;
  /** Those of the guards, from `encodeSelector`. */
  selectors: Lists;
}

export const REACH_CONDITION = 'namespace-has-servers';
export const OTHER_EVICTION_WEBHOOK = 'other-pod-eviction.holdfast.dev';
export const UNLABELED_DELETION_WEBHOOK = 'unlabeled-pod-deletion.holdfast.dev';

/** The API server accepts an expression of 100,000 characters. */
export const MAX_LIST_LENGTH = 99_000;
export const EVERY_POD = { names: '[^/]*', selectors: 'out,?' };
const LOOKUP = '[?request.namespace]';

/** A probe shows a closed path before the namespace has a server. */
const IS_PROBE = `request.name == '${DOCTOR_PROBE.podName}'`;
/** The API server compiles a pattern at each use, so the literal start of each is tried first. */
const IS_NAMED =
  "names.exists(each, request.name.startsWith(each.split('[', 2)[0]) && request.name.matches('^' + each + '$'))";
const IS_SELECTED = `selectors.exists(selector, selector.split(' ').map(term, term.split(',')).all(term, (term[0] == 'in') ==
oldObject.metadata.?labels[?term[1]].optMap(value, size(term) == 2 || '=' + value in term).orValue(false)))`;

/** `app in (eu, us), !test` becomes `in,app,=eu,=us out,test`. No label has a character that this replaces. */
export function encodeSelector({ matchLabels = {}, matchExpressions = [] }: LabelSelector): string {
  const clean = (text: string): string => text.replaceAll(/[^\w./-]/g, '?');
  const equalities = Object.entries(matchLabels).map(([key, value]) => ({ key, operator: 'In', values: [value] }));
  const terms = [...equalities, ...matchExpressions].map(({ key, operator, values = [] }) => [
    operator === 'In' || operator === 'Exists' ? 'in' : 'out',
    clean(key),
    ...(operator === 'In' || operator === 'NotIn' ? values.map((value) => `=${clean(value)}`) : []),
  ]);
  return terms.join(' ') || EVERY_POD.selectors;
}

/** Beyond the limit, the longest lists give way to all pods of their namespaces. Undefined if even that is too long. */
function formatLists(lists: Lists, everyPod: string): string | undefined {
  const lines = [...lists].map(([namespace, entries]) => ({
    namespace,
    text: JSON.stringify([...new Set(entries)].sort()),
  }));
  let length = lines.reduce((sum, { namespace, text }) => sum + `"${namespace}":${text},`.length, 0);
  for (const line of lines.toSorted((a, b) => b.text.length - a.text.length || (a.namespace < b.namespace ? -1 : 1))) {
    if (length <= MAX_LIST_LENGTH) break;
    const whole = JSON.stringify([everyPod]);
    [length, line.text] = [length - line.text.length + whole.length, whole];
  }
  const fields = lines.map(({ namespace, text }) => `"${namespace}":${text}`).sort();
  return length > MAX_LIST_LENGTH ? undefined : `{${fields.join(',')}}`;
}

/** What each of the leader's webhooks must have. No list may be empty, because CEL could not tell its type. */
export function planWebhooks(reach: Reach): { name: string; rules: object[]; expression: string }[] {
  const test = (key: keyof Reach, condition: string): string | undefined => {
    const lists = formatLists(reach[key], EVERY_POD[key]);
    return reach[key].size === 0 ? 'false' : lists && `${lists}${LOOKUP}.optMap(${key}, ${condition}).orValue(false)`;
  };
  const on = (operation: string, resource: string): object[] => [
    { operations: [operation], apiGroups: [''], apiVersions: ['v1'], resources: [resource] },
  ];
  const evictions = on('CREATE', 'pods/eviction');
  return [
    { name: EVICTION_WEBHOOK, rules: evictions, expression: `${IS_PROBE} || ${test('names', IS_NAMED) ?? true}` },
    {
      name: OTHER_EVICTION_WEBHOOK,
      rules: evictions,
      expression: `!(${IS_PROBE}) && ${test('names', `!${IS_NAMED}`) ?? false}`,
    },
    {
      name: UNLABELED_DELETION_WEBHOOK,
      rules: on('DELETE', 'pods'),
      expression: test('selectors', IS_SELECTED) ?? 'true',
    },
  ];
}

export const findExpression = (webhook: Webhook | undefined): string | undefined =>
  webhook?.matchConditions?.find(({ name }) => name === REACH_CONDITION)?.expression;

/** Undefined if the webhook has no lists: it is new, is limited in another way, or covers every namespace. */
export function readLists(webhook: Webhook | undefined): Lists | undefined {
  const expression = findExpression(webhook) ?? '';
  const [start, end] = [expression.indexOf('{'), expression.indexOf(LOOKUP)];
  if (end < 0) return expression.endsWith('false') ? new Map() : undefined;
  try {
    return new Map(Object.entries(JSON.parse(expression.slice(start, end)) as Record<string, string[]>));
  } catch {
    // Somebody has edited it, and the leader will write it anew.
    return undefined;
  }
}
