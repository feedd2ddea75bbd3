/** Reads the selectors of a list or a watch. The API server cannot apply them, because pods lack the labels of allocations. */
import { matchesLabelSelector, parseRequirement } from '../../../../core/util/label-selector.ts';
import { isLabelKey } from '../../../../core/util/label-syntax.ts';
import type { LabelSelectorRequirement } from '../../../../crds/kubernetes.ts';
import { invalid, quote } from '../../../agones-protocol/refusals.ts';
import type { GameServer } from './object.ts';

export interface Filter {
  /** False if every server matches. */
  isSelective: boolean;
  /** The only name that matches, if there is one. */
  name: string | undefined;
  matches(server: GameServer): boolean;
}

const FIELDS: Record<string, (server: GameServer) => string | undefined> = {
  'metadata.name': ({ metadata }) => metadata.name,
  'metadata.namespace': ({ metadata }) => metadata.namespace,
  'status.state': ({ status }) => status.state,
  'status.nodeName': ({ status }) => status.nodeName,
};

/** A term ends at a comma outside parentheses. */
const TERM = /(?:[^,(]|\([^)]*\)?)+/g;

function parseTerm(term: string, parameter: string): LabelSelectorRequirement {
  const requirement = parseRequirement(term);
  if (requirement && (requirement.values === undefined || isLabelKey(requirement.key))) return requirement;
  throw invalid(
    parameter,
    `${quote(term)} is not of the form KEY=VALUE, KEY!=VALUE, KEY in (…), KEY notin (…), KEY or !KEY`,
  );
}

/** @throws ConnectError that names the parameter. */
export function readFilter(query: URLSearchParams): Filter {
  const parse = (parameter: string): LabelSelectorRequirement[] =>
    (query.get(parameter)?.trim().match(TERM) ?? []).map((term) => parseTerm(term.trim(), parameter));
  const [labels, fields] = [parse('labelSelector'), parse('fieldSelector')];
  for (const { key, values } of fields)
    if (!Object.hasOwn(FIELDS, key) || values?.length !== 1)
      throw invalid(
        'fieldSelector',
        `${quote(key)}: only ${Object.keys(FIELDS).join(', ')} can be compared, each with one value`,
      );
  const fieldsOf = (server: GameServer): Record<string, string> =>
    Object.fromEntries(fields.map(({ key }) => [key, FIELDS[key]?.(server) ?? '']));
  return {
    isSelective: labels.length + fields.length > 0,
    name: fields.find(({ key, operator }) => key === 'metadata.name' && operator === 'In')?.values?.[0],
    matches: (server) =>
      matchesLabelSelector({ matchExpressions: labels }, server.metadata.labels) &&
      matchesLabelSelector({ matchExpressions: fields }, fieldsOf(server)),
  };
}
