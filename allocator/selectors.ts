/** Turns the selectors of Agones' protocol into tests of a pod. */
import { create } from '@bufbuild/protobuf';
import { toClaimId } from '../agones-protocol/ids.ts';
import { invalid, requireLabel, requireLabels, requireList, requireNoCounters } from '../agones-protocol/refusals.ts';
import { viewMetadata } from '../core/claims/agones-view.ts';
import { listClaimIds } from '../core/claims/matches.ts';
import type { Candidate } from '../core/claims/pick.ts';
import { matchesLabelSelector } from '../core/util/label-selector.ts';
import type { LabelSelectorRequirement, Pod } from '../crds/kubernetes.ts';
import {
  type AllocationRequest,
  type GameServerSelector,
  GameServerSelector_State,
  GameServerSelectorSchema,
  type LabelExpression,
  type ListSelector,
} from './generated/allocation_pb.ts';

type Test = (candidate: Candidate) => boolean;

/** Each is tried on every free pod. */
const MAX_SELECTORS = 50;
/** By their numbers in the protocol. */
const OPERATORS = ['In', 'NotIn', 'Exists', 'DoesNotExist'] as const;

const asksForUsed = ({ gameServerState }: GameServerSelector): boolean =>
  gameServerState === GameServerSelector_State.ALLOCATED;

/** In order of preference. @throws ConnectError */
export function readSelectors(request: AllocationRequest, listName: string): Test[] {
  const selectors = listSelectors(request);
  if (selectors.length > MAX_SELECTORS)
    throw invalid(selectors[MAX_SELECTORS]![0], `a request may have at most ${MAX_SELECTORS} selectors`);
  // READY is also what a selector without a state says, and such a caller wants a used server to go first.
  const hasStates = selectors.some(([, selector]) => asksForUsed(selector));
  return selectors.map(([field, selector]): Test => {
    requireNoCounters(selector.counters, `${field}.counters`);
    const tests = [readLabels(selector, field), ...readLists(selector, field, listName)];
    const hasState: Test = ({ claims }) => !hasStates || claims > 0 === asksForUsed(selector);
    return (candidate) => hasState(candidate) && tests.every((test) => test(candidate));
  });
}

/** Each with the name of its field. */
function listSelectors(request: AllocationRequest): [string, GameServerSelector][] {
  const name = (field: 'gameServerSelectors' | 'preferredGameServerSelectors'): [string, GameServerSelector][] =>
    request[field].map((selector, index) => [`${field}[${index}]`, selector]);
  if (request.gameServerSelectors.length > 0) return name('gameServerSelectors');
  const required = request.requiredGameServerSelector ?? create(GameServerSelectorSchema);
  return [...name('preferredGameServerSelectors'), ['requiredGameServerSelector', required]];
}

/** A pod's object is replaced when the pod changes. */
const knownLabels = new WeakMap<Pod, Record<string, string>>();

function labelsOf({ pod, reserved }: Candidate): Record<string, string> {
  if (reserved.length > 0) return viewMetadata(pod, reserved).labels;
  const labels = knownLabels.get(pod) ?? viewMetadata(pod).labels;
  knownLabels.set(pod, labels);
  return labels;
}

function readLabels({ matchLabels, matchExpressions }: GameServerSelector, field: string): Test {
  requireLabels(matchLabels, `${field}.matchLabels`);
  const requirements = matchExpressions.map((each, index) =>
    readExpression(each, `${field}.matchExpressions[${index}]`),
  );
  return (candidate) => matchesLabelSelector({ matchLabels, matchExpressions: requirements }, labelsOf(candidate));
}

function readExpression({ key, operator: number, values }: LabelExpression, field: string): LabelSelectorRequirement {
  const operator = OPERATORS[number];
  if (operator === undefined) throw invalid(`${field}.operator`, `must be one of ${OPERATORS.join(', ')}`);
  for (const value of ['', ...values]) requireLabel(key, value, field);
  const needsValues = operator === 'In' || operator === 'NotIn';
  if (needsValues !== values.length > 0)
    throw invalid(`${field}.values`, `${operator} needs ${needsValues ? 'at least one value' : 'no values'}`);
  return { key, operator, values };
}

const readLists = ({ lists }: GameServerSelector, field: string, listName: string): Test[] =>
  Object.entries(lists).map(([name, selector]) => {
    requireList(name, listName, `${field}.lists`);
    return readList(selector);
  });

function readList({ containsValue, minAvailable, maxAvailable }: ListSelector): Test {
  const id = containsValue === '' ? undefined : toClaimId(containsValue);
  return ({ pod, reserved, room }) =>
    room >= minAvailable &&
    (maxAvailable === 0n || room <= maxAvailable) &&
    (id === undefined || listClaimIds(pod).includes(id) || reserved.some((claim) => claim.id === id));
}
