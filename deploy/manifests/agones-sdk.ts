/** The role of the Agones SDK's sidecar, and the admission policy that limits it. */
import {
  AGONES_SDK_ACCOUNT,
  AGONES_SDK_PREFIX,
  ALLOCATION_LOG_ANNOTATION,
  CLAIM_DATA_ANNOTATION,
  CLAIM_LABEL,
  CLAIM_VERB,
  CLAIMED_AT_ANNOTATION,
  JOINS_ANNOTATION,
  RETIRED_BY_ANNOTATION,
  SHARED_CLAIM_PREFIX,
  SIDECAR_VERB,
  STATE_LABEL,
  VALUES_ANNOTATION,
} from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { changedKeys, hasVerb, IS_OWN_CLAIM, IS_OWN_POD, READ_ONLY_FIELDS, WRITES_AS_SIDECAR } from './claim-policy.ts';
import { object, policyObjects } from './objects.ts';
import { RBAC_GROUP, rule } from './rbac.ts';

const labelOf = (version: string, key: string): string => `${version}.metadata.?labels[?"${key}"].orValue("")`;

/** A game may end a shared claim, but not add one. */
const listOthers = (field: 'labels' | 'annotations', keys: string[]): string =>
  `(${changedKeys(field)}).filter(key, !(key in ${JSON.stringify(keys)}) && !key.startsWith("${AGONES_SDK_PREFIX}") && ` +
  `(!key.startsWith("${SHARED_CLAIM_PREFIX}") || key in object.metadata.?${field}.orValue({})))`;

/** All games of a namespace may share it, so no other role frees it. */
const IS_SHARED_ACCOUNT = `request.userInfo.username.matches("^system:serviceaccount:[^:]+:${AGONES_SDK_ACCOUNT}$")`;

/** RBAC does not tell which role has allowed a patch. As for claimants, `update` stands for a wider one. */
const HAS_ONLY_THIS_ROLE = `${IS_SHARED_ACCOUNT} || (${hasVerb(SIDECAR_VERB)} && !${hasVerb('update')})`;

const VARIABLES = {
  // The claim policy then limits the write instead.
  isClaimant: `!(${WRITES_AS_SIDECAR}) && !${IS_SHARED_ACCOUNT} && ${hasVerb(CLAIM_VERB)}`,
  labels: listOthers('labels', [STATE_LABEL, CLAIM_LABEL]),
  annotations: listOthers('annotations', [
    CLAIMED_AT_ANNOTATION,
    CLAIM_DATA_ANNOTATION,
    JOINS_ANNOTATION,
    ALLOCATION_LOG_ANNOTATION,
    RETIRED_BY_ANNOTATION,
    VALUES_ANNOTATION,
  ]),
  before: labelOf('oldObject', STATE_LABEL),
  after: labelOf('object', STATE_LABEL),
  id: labelOf('object', CLAIM_LABEL),
};

/** `what` is a CEL expression. */
const mayNotChange = (what: string, expression: string): object => ({
  expression: `variables.isClaimant || ${expression}`,
  messageExpression: `"The role ${AGONES_SDK_ACCOUNT} may not change " + ${what} + "."`,
  reason: 'Forbidden',
});

const VALIDATIONS = [
  // An empty patch returns the pod, so this also keeps a game from reading the matches of others.
  mayNotChange('"another pod than the one that its token is bound to"', IS_OWN_POD),
  ...READ_ONLY_FIELDS.map((field) =>
    mayNotChange(`"${field.replace('?', '')}"`, `object.${field} == oldObject.${field}`),
  ),
  mayNotChange('"the label " + variables.labels[0]', 'size(variables.labels) == 0'),
  mayNotChange('"the annotation " + variables.annotations[0]', 'size(variables.annotations) == 0'),
  mayNotChange(
    `"the label ${STATE_LABEL}, except to claim, release or retire its pod"`,
    `variables.after == variables.before || variables.after == "retired" || (variables.before == "claimed" && variables.after == "") || (variables.before != "retired" && variables.after == "claimed" && ${IS_OWN_CLAIM})`,
  ),
  mayNotChange(
    `"the label ${CLAIM_LABEL} to the ID of a match"`,
    `variables.id in ["", ${labelOf('oldObject', CLAIM_LABEL)}] || ${IS_OWN_CLAIM}`,
  ),
];

/** The role comes last and is never installed alone: without the policy, its `patch` could change any pod of the namespace. */
export const agonesSdkObjects = (): KubernetesObject[] => [
  ...policyObjects(AGONES_SDK_ACCOUNT, {
    matchConstraints: {
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['UPDATE'] }],
    },
    matchConditions: [{ name: 'sidecars', expression: HAS_ONLY_THIS_ROLE }],
    variables: Object.entries(VARIABLES).map(([name, expression]) => ({ name, expression })),
    validations: VALIDATIONS,
  }),
  object(
    `${RBAC_GROUP}/v1`,
    'ClusterRole',
    { name: AGONES_SDK_ACCOUNT },
    { rules: [rule('', ['pods'], ['patch', SIDECAR_VERB])] },
  ),
];
