/** The admission policy that checks claims, and the role that it limits. See docs/adr/0044-claims.md. */
import { GAME_SERVER_API } from '../../core/installation/allocator.ts';
import { KEEP_NODE } from '../../core/pods/autoscaler-annotations.ts';
import { GAME_SERVER_LABEL } from '../../core/well-known-keys.ts';
import {
  ALLOCATION_LOG_ANNOTATION,
  API_GROUP,
  AUTOSCALER_ANNOTATIONS,
  CLAIM_DATA_ANNOTATION,
  CLAIM_LABEL,
  CLAIM_POLICY,
  CLAIM_VERB,
  CLAIMED_AT_ANNOTATION,
  GAME_DEPLOYMENT,
  JOINS_ANNOTATION,
  MAX_CLAIM_DATA_BYTES,
  MAX_SHARED_CLAIM_BYTES,
  MAX_VALUES_BYTES,
  OPEN_LABEL,
  OWN_CLAIM_PREFIXES,
  PLAYERS_CLAIM,
  READY_ANNOTATION,
  RESTART_REQUESTED_ANNOTATION,
  SHARED_CLAIM,
  SHARED_CLAIM_PREFIX,
  SIDECAR_FIELD_MANAGER,
  SIDECAR_VERB,
  STATE_LABEL,
  STOP_REQUEST_ANNOTATION,
  VALUES_ANNOTATION,
} from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { inNamespace } from './author-policy.ts';
import { object, policyObjects } from './objects.ts';
import { RBAC_GROUP, rule, WATCH } from './rbac.ts';

export const CLAIMANT_ROLE = 'holdfast-claimant';

type Version = 'object' | 'oldObject';
/** Returns a CEL optional, because most pods lack the key, and an error would refuse their update. */
type Field = (version: Version) => string;

const state: Field = (version) => `${version}.metadata.?labels[?"${STATE_LABEL}"]`;
const id: Field = (version) => `${version}.metadata.?labels[?"${CLAIM_LABEL}"]`;
const places: Field = (version) => `${version}.metadata.?labels[?"${OPEN_LABEL}"]`;
const annotation =
  (key: string): Field =>
  (version) =>
    `${version}.metadata.?annotations[?"${key}"]`;
const claimedAt = annotation(CLAIMED_AT_ANNOTATION);
const data = annotation(CLAIM_DATA_ANNOTATION);
const joins = annotation(JOINS_ANNOTATION);
const values = annotation(VALUES_ANNOTATION);
const restartRequest = annotation(RESTART_REQUESTED_ANNOTATION);
const hasState = (version: Version, value: string): string => `${state(version)}.orValue("") == "${value}"`;
const isUnchanged = (field: Field): string => `${field('object')} == ${field('oldObject')}`;
const isAbsent = (field: Field): string => `!${field('object')}.hasValue()`;

/** Without the pod's name, so that an authorization webhook can answer from its cache. */
export const hasVerb = (verb: string): string => `${inNamespace('', 'pods')}.check("${verb}").allowed()`;

/** `timestamp()` would fail with a message that names no key. */
const HOUR_MINUTE = '([01][0-9]|2[0-3]):[0-5][0-9]';
const RFC_3339 = `^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T${HOUR_MINUTE}:[0-5][0-9]([.][0-9]+)?(Z|[+-]${HOUR_MINUTE})$`;

const mapOf = (version: Version, field: 'labels' | 'annotations'): string =>
  `${version}.metadata.?${field}.orValue({})`;
const IS_SHARED_KEY = `key.startsWith("${SHARED_CLAIM_PREFIX}")`;

/** A CEL list of the keys that were added, removed or changed. */
export function changedKeys(field: 'labels' | 'annotations'): string {
  const [before, after] = [mapOf('oldObject', field), mapOf('object', field)];
  return `${before}.filter(key, !(key in ${after})) + ${after}.filter(key, ${after}[?key] != ${before}[?key])`;
}

const without = (keys: string, except: string[]): string =>
  `(${keys}).filter(key, !(key in ${JSON.stringify(except)}) && !${IS_SHARED_KEY})`;

/** The policy sees every pod update in the cluster. Without this, each would evaluate all validations and messages. */
const MATCH_CONDITION = {
  name: 'claim-or-claimant',
  expression: `${hasState('object', 'claimed')} || ${hasVerb(CLAIM_VERB)}`,
};

/** Anybody can send this name. So it only chooses between the limits of two roles, for an account that has both. */
export const WRITES_AS_SIDECAR = `request.?options.?fieldManager.orValue("") == "${SIDECAR_FIELD_MANAGER}"`;
export const IS_OWN_POD =
  'oldObject.metadata.uid in request.userInfo.?extra[?"authentication.kubernetes.io/pod-uid"].orValue([])';
export const IS_OWN_CLAIM = `${id('object')}.orValue("") in ${JSON.stringify(Object.values(OWN_CLAIM_PREFIXES))}.map(prefix, prefix + object.metadata.uid)`;

const VARIABLES = {
  isClaimed: hasState('object', 'claimed'),
  isNewClaim: `variables.isClaimed && !(${isUnchanged(state)} && ${isUnchanged(id)})`,
  // The policy in agones-sdk.ts then limits the write instead. One expression can afford only two verbs.
  isSidecar: `${WRITES_AS_SIDECAR} && ${hasVerb(SIDECAR_VERB)}`,
  isClaimant: `${hasVerb(CLAIM_VERB)} && !${hasVerb('update')} && !variables.isSidecar`,
  // Players do not wait for an offer.
  isForPlayers: `${id('object')}.orValue("") == "${PLAYERS_CLAIM}" && !(${hasState('oldObject', 'claimed')}) && !variables.isClaimant`,
  // Nor does a game that claims itself.
  isByGame: `${IS_OWN_CLAIM} && ${IS_OWN_POD} && !variables.isClaimant`,
  // The write of `buildDeletionPatch`, by somebody who may delete GameServers, as the allocator may.
  isDeletion:
    `${hasState('object', 'retired')} && ${restartRequest('object')}.orValue("") == object.metadata.uid && "${GAME_SERVER_LABEL}" in ${mapOf('oldObject', 'labels')} && ` +
    `${inNamespace(GAME_SERVER_API.group, GAME_SERVER_API.plural)}.check("delete").allowed()`,
  isShared: `variables.isClaimed && ${id('object')}.orValue("") == "${SHARED_CLAIM}"`,
  isJoin: `variables.isClaimed && !variables.isNewClaim && !(${isUnchanged(claimedAt)}) && ${joins('object')}.hasValue()`,
  shares: `${mapOf('object', 'labels')}.filter(key, ${IS_SHARED_KEY})`,
  newShares: `variables.shares.filter(key, !(key in ${mapOf('oldObject', 'labels')}))`,
  changedAnnotations: changedKeys('annotations'),
  labels: without(changedKeys('labels'), [STATE_LABEL, CLAIM_LABEL]),
  annotations: without('variables.changedAnnotations', [
    CLAIMED_AT_ANNOTATION,
    CLAIM_DATA_ANNOTATION,
    JOINS_ANNOTATION,
    ALLOCATION_LOG_ANNOTATION,
    VALUES_ANNOTATION,
    RESTART_REQUESTED_ANNOTATION,
    STOP_REQUEST_ANNOTATION,
    ...Object.keys(KEEP_NODE),
  ]),
};

/** `Invalid` lets a client tell a pod that cannot be claimed from a lack of permission. */
const forNewClaims = (expression: string, message: string): object => ({
  expression: `!variables.isNewClaim || variables.isForPlayers || variables.isByGame || ${expression}`,
  message,
  reason: 'Invalid',
});

const forNewShares = (expression: string, message: string): object => ({
  expression: `size(variables.newShares) == 0 || ${expression}`,
  message,
  reason: 'Invalid',
});

const IS_RUNNING = '!has(oldObject.metadata.deletionTimestamp)';
const READY_RECORD = `${annotation(READY_ANNOTATION)('oldObject')}.orValue("")`;
/** The record of finished helpers can lag, so the other containers must be ready too. */
const IS_READY =
  '(oldObject.?status.?conditions.orValue([]).exists(each, each.?type.orValue("") == "Ready" && each.?status.orValue("") == "True") || ' +
  `(${READY_RECORD}.startsWith("True ") && ` +
  '(dyn(oldObject.?status.?initContainerStatuses.orValue([])) + dyn(oldObject.?status.?containerStatuses.orValue([])))' +
  `.all(each, each.?ready.orValue(false) || each.name in ${READY_RECORD}.split(" "))))`;
const SHARE = 'object.metadata.?annotations[?key].orValue("")';
const TIME = `${claimedAt('object')}.orValue("")`;

const SHARE_VALIDATIONS = [
  forNewClaims(
    '!variables.isShared || size(variables.newShares) > 0',
    `The ID ${SHARED_CLAIM} needs a label ${SHARED_CLAIM_PREFIX}ID.`,
  ),
  forNewShares(
    'variables.isShared',
    `A label ${SHARED_CLAIM_PREFIX}ID needs a claimed pod with the label ${CLAIM_LABEL}=${SHARED_CLAIM}.`,
  ),
  forNewShares(`(${IS_RUNNING} && ${IS_READY})`, 'The pod cannot be claimed: it is terminating or not Ready.'),
  forNewShares(
    `(${places('oldObject')}.orValue("").matches("^[0-9]{1,9}$") && size(variables.shares) <= int(${places('oldObject')}.orValue("0")))`,
    `The pod cannot be claimed: its label ${OPEN_LABEL} allows no further claim.`,
  ),
  forNewShares(
    `variables.newShares.all(key, ${SHARE} == ${TIME} || ${SHARE}.startsWith(${TIME} + " "))`,
    `The annotation ${SHARED_CLAIM_PREFIX}ID must have the time of ${CLAIMED_AT_ANNOTATION}, and any data after a space.`,
  ),
  forNewShares(
    `variables.newShares.all(key, size(bytes(${SHARE})) <= size(${TIME}) + 1 + ${MAX_CLAIM_DATA_BYTES})`,
    `The data of a claim may have at most ${MAX_CLAIM_DATA_BYTES} bytes.`,
  ),
  forNewShares(
    `variables.shares.map(key, size(bytes(${SHARE}))).sum() <= ${MAX_SHARED_CLAIM_BYTES}`,
    `The annotations ${SHARED_CLAIM_PREFIX}* of a pod may have at most ${MAX_SHARED_CLAIM_BYTES} bytes together.`,
  ),
];

const CLAIM_VALIDATIONS = [
  forNewClaims(hasState('oldObject', 'free'), `The pod cannot be claimed: its label ${STATE_LABEL} is not free.`),
  forNewClaims(IS_RUNNING, 'The pod cannot be claimed: it is terminating.'),
  forNewClaims(IS_READY, 'The pod cannot be claimed: it is not Ready.'),
  forNewClaims(`${id('object')}.orValue("") != ""`, `A claim needs an ID in the label ${CLAIM_LABEL}.`),
  {
    // A pod that was claimed without this policy may have no valid time, and must still accept other updates.
    expression: `!variables.isClaimed || (!variables.isNewClaim && ${isUnchanged(claimedAt)}) || ${claimedAt('object')}.orValue("").matches("${RFC_3339}")`,
    message: `A claim needs an RFC 3339 time, such as 2027-01-05T19:00:00Z, in the annotation ${CLAIMED_AT_ANNOTATION}.`,
    reason: 'Invalid',
  },
  {
    expression: `!variables.isJoin || (${IS_RUNNING} && !${places('oldObject')}.hasValue())`,
    message: `The pod cannot be joined: it is terminating, or has the label ${OPEN_LABEL}.`,
    reason: 'Invalid',
  },
  {
    expression: `${isUnchanged(data)} || size(bytes(${data('object')}.orValue(""))) <= ${MAX_CLAIM_DATA_BYTES}`,
    message: `The annotation ${CLAIM_DATA_ANNOTATION} may have at most ${MAX_CLAIM_DATA_BYTES} bytes.`,
    reason: 'Invalid',
  },
];

/** `what` is a CEL expression. */
const forClaimants = (expression: string, what: string): object => ({
  expression: `!variables.isClaimant || ${expression}`,
  messageExpression: `"A claimant may only claim and release pods, and may not change " + ${what} + "."`,
  reason: 'Forbidden',
});

/** Everything else that an update of a pod can change, apart from `managedFields`, which every write changes. */
export const READ_ONLY_FIELDS = ['spec', 'metadata.?finalizers', 'metadata.?ownerReferences', 'metadata.?generateName'];

/** A claim may keep autoscalers away, but only with an annotation that Holdfast maintains on that pod. */
function forAutoscalerAnnotation([key, value]: [string, string]): object {
  const isManaged = `${annotation(AUTOSCALER_ANNOTATIONS)('oldObject')}.orValue("").contains('"${key}"')`;
  const keepsNode = `${annotation(key)('object')}.orValue("") == "${value}"`;
  return forClaimants(
    `${isUnchanged(annotation(key))} || (variables.isNewClaim && ${isManaged} && ${keepsNode})`,
    `"the annotation ${key}, except in a claim and as ${AUTOSCALER_ANNOTATIONS} says"`,
  );
}

const CLAIMANT_VALIDATIONS = [
  ...READ_ONLY_FIELDS.map((field) =>
    forClaimants(`object.${field} == oldObject.${field}`, `"${field.replace('?', '')}"`),
  ),
  forClaimants('size(variables.labels) == 0', '"the label " + variables.labels[0]'),
  forClaimants('size(variables.annotations) == 0', '"the annotation " + variables.annotations[0]'),
  forClaimants(
    `${isUnchanged(restartRequest)} || variables.isDeletion`,
    `"the annotation ${RESTART_REQUESTED_ANNOTATION}"`,
  ),
  ...Object.entries(KEEP_NODE).map(forAutoscalerAnnotation),
  forClaimants(
    `variables.isClaimed || ${isUnchanged(state)} || (${hasState('oldObject', 'claimed')} && ${isAbsent(state)}) || variables.isDeletion`,
    `"the label ${STATE_LABEL} in any other way"`,
  ),
  forClaimants(
    `variables.isClaimed || (${[id, claimedAt].map((field) => `(${isAbsent(field)} || ${isUnchanged(field)})`).join(' && ')})`,
    `"${CLAIM_LABEL} or ${CLAIMED_AT_ANNOTATION} of a pod that is not claimed"`,
  ),
  forClaimants(
    `variables.isNewClaim || variables.isJoin || ${isUnchanged(data)} || (!variables.isClaimed && ${isAbsent(data)})`,
    `"${CLAIM_DATA_ANNOTATION} at any other time"`,
  ),
  forClaimants(
    `variables.changedAnnotations.all(key, !${IS_SHARED_KEY} || key in variables.newShares || !(key in variables.shares || key in ${mapOf('object', 'annotations')}))`,
    `"an annotation ${SHARED_CLAIM_PREFIX}ID without its label"`,
  ),
  ...[JOINS_ANNOTATION, ALLOCATION_LOG_ANNOTATION].map((key) =>
    forClaimants(
      `variables.isClaimed || ${isUnchanged(annotation(key))} || ${isAbsent(annotation(key))}`,
      `"${key} of a pod that is not claimed"`,
    ),
  ),
  forClaimants(
    `!variables.isJoin || !(${id('object')}.orValue("") in ["${SHARED_CLAIM}", "${PLAYERS_CLAIM}", "${OWN_CLAIM_PREFIXES.reserved}" + object.metadata.uid])`,
    '"a pod that is shared, reserved or claimed for its players by joining it"',
  ),
  forClaimants(
    `${isUnchanged(values)} || ((variables.isNewClaim || variables.isJoin || size(variables.newShares) > 0) && ${values('oldObject')}.hasValue() && !(${isAbsent(values)}) && size(bytes(${values('object')}.orValue(""))) <= ${2 * MAX_VALUES_BYTES})`,
    `"${VALUES_ANNOTATION}, except in a claim or a join and within its limit"`,
  ),
  forClaimants(
    'variables.isShared || size(variables.shares) == 0 || variables.isDeletion',
    '"the state of a pod that has other claims"',
  ),
];

/** The role comes last and is never installed alone: without the policy, its `patch` could change an image. */
export const claimObjects = (): KubernetesObject[] => [
  ...policyObjects(CLAIM_POLICY, {
    matchConstraints: {
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['UPDATE'] }],
    },
    matchConditions: [MATCH_CONDITION],
    variables: Object.entries(VARIABLES).map(([name, expression]) => ({ name, expression })),
    validations: [...CLAIMANT_VALIDATIONS, ...CLAIM_VALIDATIONS, ...SHARE_VALIDATIONS],
  }),
  object(
    `${RBAC_GROUP}/v1`,
    'ClusterRole',
    { name: CLAIMANT_ROLE },
    {
      rules: [rule('', ['pods'], [...WATCH, 'patch', CLAIM_VERB]), rule(API_GROUP, [GAME_DEPLOYMENT.plural], ['get'])],
    },
  ),
];
