/** Turns the selectors of Agones' protocol into tests of a pod. */
import { isDeepStrictEqual } from 'node:util';
import { create } from '@bufbuild/protobuf';
import { FLEET_LABEL, viewMetadata } from '../../core/claims/agones-view.ts';
import { listClaimIds } from '../../core/claims/matches.ts';
import type { Candidate, Preferences, Selector } from '../../core/claims/pick.ts';
import { type Actions, entryOf } from '../../core/claims/values.ts';
import { matchesLabelSelector } from '../../core/util/label-selector.ts';
import { GAME_SERVER_LABEL } from '../../core/well-known-keys.ts';
import type { LabelSelectorRequirement, Pod } from '../../crds/kubernetes.ts';
import { toClaimId } from '../agones-protocol/ids.ts';
import { invalid, requireLabel, requireLabels, unsupported } from '../agones-protocol/refusals.ts';
import {
  type AllocationRequest,
  type GameServerSelector,
  GameServerSelector_State,
  GameServerSelectorSchema,
  type LabelExpression,
  type ListSelector,
} from './generated/allocation_pb.ts';
import { isWithin, readImpliedRoom, readValueSelectors } from './values.ts';

type Test = (candidate: Candidate) => boolean;

/** Each is tried on every free pod. */
const MAX_SELECTORS = 50;
/** By their numbers in the protocol. */
const OPERATORS = ['In', 'NotIn', 'Exists', 'DoesNotExist'] as const;

const asksForUsed = ({ gameServerState }: GameServerSelector): boolean =>
  gameServerState === GameServerSelector_State.ALLOCATED;

type Labels = Record<string, string>;

/** `labels` are those that the request gives its server. @throws ConnectError */
export function readSelectors(
  request: AllocationRequest,
  listName: string,
  labels: Labels,
  actions?: Actions,
): Pick<Preferences, 'selectors' | 'mayJoin'> & { worldLabels: Labels | undefined } {
  const selectors = listSelectors(request);
  if (selectors.length > MAX_SELECTORS)
    throw invalid(selectors[MAX_SELECTORS]![0], `a request may have at most ${MAX_SELECTORS} selectors`);
  // READY is also what a selector without a state says, and such a caller wants a used server to go first.
  const mayJoin = selectors.some(([, selector]) => asksForUsed(selector));
  const all = selectors.map(([, selector]) => selector);
  const free = all.filter((selector) => !asksForUsed(selector));
  const purposes = all.map((selector) => findPurpose(selector, free, labels, actions));
  const toSelector = ([field, selector]: [string, GameServerSelector], index: number): Selector => {
    // Agones' defaults add an empty one, which asks for nothing.
    if (selector.players?.minAvailable || selector.players?.maxAvailable)
      throw unsupported(`${field}.players`, 'declare a list in spec.fleet.lists instead');
    const claimList = entryOf(selector.lists, listName);
    const tests = [
      readLabels(selector, field),
      ...readValueSelectors(selector, field, listName),
      ...readImpliedRoom(actions),
      ...(claimList ? [readMatchList(claimList)] : []),
    ];
    const hasState: Test = ({ claims }) => !mayJoin || claims > 0 === asksForUsed(selector);
    const matches: Test = (candidate) => hasState(candidate) && tests.every((test) => test(candidate));
    const names: Record<Purpose, Test | undefined> = {
      room: undefined,
      world: (candidate) => matchesLabelSelector({ matchLabels: selector.matchLabels }, labelsOf(candidate)),
      server: (candidate) => candidate.isJoin && matches(candidate),
    };
    const listTwins = (): number[] => all.flatMap((other, at) => (areTwins(selector, other, labels) ? at : []));
    return { matches, names: names[purposes[index]!], listTwins };
  };
  const worldLabels = all[purposes.indexOf('world')]?.matchLabels;
  return { selectors: selectors.map(toSelector), mayJoin, worldLabels };
}

/** The request changes the label, so that the selector stops matching its server. */
const isLock = (key: string, { matchLabels }: GameServerSelector, labels: Labels): boolean =>
  Object.hasOwn(labels, key) && labels[key] !== matchLabels[key];

const hasExpression = ({ matchExpressions }: GameServerSelector, { key, operator, values }: LabelExpression): boolean =>
  matchExpressions.some(
    (each) =>
      each.key === key && each.operator === operator && isDeepStrictEqual(new Set(each.values), new Set(values)),
  );

/** A draw never leaves a fleet, so that label makes no difference. */
function areTwins(a: GameServerSelector, b: GameServerSelector, labels: Labels): boolean {
  const isPartOf = (one: GameServerSelector, other: GameServerSelector): boolean =>
    Object.entries(one.matchLabels).every(
      ([key, value]) => key === FLEET_LABEL || other.matchLabels[key] === value || isLock(key, one, labels),
    ) && one.matchExpressions.every((each) => hasExpression(other, each));
  return asksForUsed(a) !== asksForUsed(b) && isPartOf(a, b) && isPartOf(b, a);
}

/**
 * - `room`: any server will do. The selector stops matching a server that fills up, so its caller expects several.
 * - `world`: the request gives the selector's labels to the server that it starts, and only one may have them.
 * - `server`: it could be a world that the request does not label, so a server that takes joins is never passed over.
 */
type Purpose = 'room' | 'world' | 'server';

/** `free` are the request's selectors of free servers. */
function findPurpose(
  selector: GameServerSelector,
  free: GameServerSelector[],
  labels: Labels,
  actions: Actions | undefined,
): Purpose {
  const { matchLabels, matchExpressions, counters, lists } = selector;
  if (!asksForUsed(selector)) return 'room';
  const hasValue = Object.values(lists).some(({ containsValue }) => containsValue !== '');
  if (hasValue || Object.hasOwn(matchLabels, GAME_SERVER_LABEL)) return 'server';
  const given = Object.keys(matchLabels).filter((key) => Object.hasOwn(labels, key));
  const locks = given.some((key) => isLock(key, selector, labels));
  if (locks || Object.keys({ ...counters, ...lists }).length > 0) return 'room';
  // What a free server has cannot name one in use, unless the request also gives it to a server that lacks it.
  const isCommon = (key: string): boolean => {
    const { length } = free.filter((each) => each.matchLabels[key] === matchLabels[key]);
    return key === FLEET_LABEL || (length > 0 && (length === free.length || !given.includes(key)));
  };
  const isAnyServer =
    Object.keys(matchLabels).every(isCommon) &&
    matchExpressions.every((expression) => free.some((each) => hasExpression(each, expression)));
  if (isAnyServer && actions !== undefined && takesRoom(actions)) return 'room';
  return given.length > 0 ? 'world' : 'server';
}

const takesRoom = ({ counters, lists }: Actions): boolean =>
  Object.values(counters).some(({ change }) => change > 0) || Object.values(lists).some(({ add }) => add.length > 0);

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

function readMatchList({ containsValue, minAvailable, maxAvailable }: ListSelector): Test {
  const id = containsValue === '' ? undefined : toClaimId(containsValue);
  return ({ pod, reserved, room }) =>
    isWithin(room, minAvailable, maxAvailable) &&
    (id === undefined || listClaimIds(pod).includes(id) || reserved.some((claim) => claim.id === id));
}
