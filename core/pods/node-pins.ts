/** Reads to which nodes a pod or a volume is pinned. Only the operator `In` counts, so any doubt means that a node is possible. */
import type { Node, NodeSelectorTerm, PodSpec } from '../../crds/kubernetes.ts';
import { fieldsOf, itemsOf } from '../util/plain-json.ts';

export const NODE_NAME_FIELD = 'metadata.name';

/** A node's value for a label or for `NODE_NAME_FIELD`. Undefined if it is not known. */
export type NodeValues = (key: string) => unknown;

export const valuesOfNode =
  ({ metadata: { name, labels } }: Node): NodeValues =>
  (key) =>
    key === NODE_NAME_FIELD ? name : (labels?.[key] ?? '');

/** `term` may be that of a template with wrong types. */
const listRequirements = (term: unknown) =>
  [...itemsOf(fieldsOf(term).matchExpressions), ...itemsOf(fieldsOf(term).matchFields)]
    .map(fieldsOf)
    .flatMap(({ key, operator, values }) => (operator === 'In' ? { key: String(key), values: itemsOf(values) } : []));

/** One of these lists must hold as a whole. */
function listAlternatives({ nodeName, nodeSelector, affinity }: PodSpec) {
  const required = fieldsOf(fieldsOf(affinity).nodeAffinity).requiredDuringSchedulingIgnoredDuringExecution;
  const terms = itemsOf(fieldsOf(required).nodeSelectorTerms);
  const pins = Object.entries({ ...fieldsOf(nodeSelector), ...(nodeName && { [NODE_NAME_FIELD]: nodeName }) });
  const common = pins.map(([key, value]) => ({ key, values: [value] }));
  return terms.length === 0 ? [common] : terms.map((term) => [...common, ...listRequirements(term)]);
}

export const listPinnedKeys = (spec: PodSpec): string[] =>
  listAlternatives(spec).flatMap((requirements) => requirements.map(({ key }) => key));

const mayMeet = (requirements: ReturnType<typeof listRequirements>, valueOfKey: NodeValues): boolean =>
  requirements.every(({ key, values }) => valueOfKey(key) === undefined || values.includes(valueOfKey(key)));

export const mayRunOn = (spec: PodSpec, node: NodeValues): boolean =>
  listAlternatives(spec).some((requirements) => mayMeet(requirements, node));

/** The topology keys of local volumes, such as kubernetes.io/hostname, topology.topolvm.io/node and openebs.io/nodeid. */
const NODE_KEY = /[./](hostname|node|nodename|nodeid)$/i;

/** The Node and its labels may be gone. A zone that has no other node right now still has its volumes. */
export const isOneNode = (term: NodeSelectorTerm, node: string): boolean =>
  listRequirements(term).some(({ key, values }) => values.length === 1 && (values[0] === node || NODE_KEY.test(key)));

export const isOnlyNode = (term: NodeSelectorTerm, node: Node): boolean =>
  isOneNode(term, node.metadata.name) && mayMeet(listRequirements(term), valuesOfNode(node));
