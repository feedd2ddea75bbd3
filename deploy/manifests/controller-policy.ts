/** The admission policies that limit Holdfast's own accounts, because RBAC cannot limit a patch to a field or leave out a namespace. */

import { COPY_LABEL } from '../../core/config-maps/copies.ts';
import { SECRET_COPY_PREFIX } from '../../core/deletion/secret-copy.ts';
import { HASH_LABEL } from '../../core/deployment/replica-sets.ts';
import { TRIAL_POD } from '../../core/installation/temporal-pods.ts';
import { RESTARTED_AT, RESTARTED_IN_PLACE_AT } from '../../core/pods/in-place/diff.ts';
import { SERVICE_KIND_LABEL } from '../../core/pods/own-service.ts';
import { LAST_APPLIED_ANNOTATION } from '../../core/well-known-keys.ts';
import { API_GROUP, COMPUTE_GROUP, HOLDFAST_GROUP, HOOK_TEMPLATE, PLAYER_GUARD } from '../../crds/api.ts';
import { DEPLOYMENT_LABEL } from '../../crds/gateway.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { policyObjects } from './objects.ts';
import { WORKLOADS } from './rbac.ts';

/** templates/controller-policy.yaml replaces the placeholders. */
const IS_HOLDFAST = { name: 'by-holdfast', expression: 'request.userInfo.username in ACCOUNTS' };
const IS_NO_HOOK_KIND = {
  name: 'no-hook-kind',
  expression: '!(request.resource.group + "/" + request.resource.resource in HOOK_KINDS)',
};

const matching = (group: string, resources: readonly string[], operations: string[]): object => ({
  apiGroups: [group],
  apiVersions: ['*'],
  resources,
  operations,
});

/** These give an object to Holdfast, so it may not add them. */
const OWNING_LABELS = JSON.stringify([COPY_LABEL, SERVICE_KIND_LABEL, DEPLOYMENT_LABEL]);
const IS_OWN_KEY = `key.startsWith("holdfast.dev/") && !(key in ${OWNING_LABELS})`;

export const keeps = (...paths: string[]): string =>
  paths.map((path) => `object.?${path} == oldObject.?${path}`).join(' && ');

/** The two maps are equal, except for the keys that meet the condition. */
export const differOnlyIn = (path: string, condition: string): string =>
  `[object, oldObject].all(each, each.?${path}.orValue({}).all(key, ${condition} || object.?${path}[?key] == oldObject.?${path}[?key]))`;

const finalizersOf = (object: string, sign: string): string =>
  `${object}.metadata.?finalizers.orValue([]).filter(key, ${sign}(${IS_OWN_KEY}))`;
const keepsFinalizers = (sign: '' | '!'): string =>
  `${finalizersOf('object', sign)} == ${finalizersOf('oldObject', sign)}`;
/** Another tool's mutating webhook can add keys to any write, and must not keep a finalizer from being added or removed. */
const MAY_DIFFER = `${IS_OWN_KEY} || !(key in ${OWNING_LABELS}) && !(${keepsFinalizers('')})`;

const OWN_METADATA = [
  differOnlyIn('metadata.?labels', MAY_DIFFER),
  differOnlyIn('metadata.?annotations', `key == "${LAST_APPLIED_ANNOTATION}" || ${MAY_DIFFER}`),
  keeps('metadata.?ownerReferences'),
  keepsFinalizers('!'),
].join(' && ');

/** A Service that a rollback has taken from Holdfast must still lose the revision that it was pinned to. */
const UNPINS = `${differOnlyIn('spec', 'key == "selector"')} && ${differOnlyIn('spec.?selector', `key == "${HASH_LABEL}" && !(key in object.spec.?selector.orValue({}))`)}`;

const ONLY_RESTARTS = [
  differOnlyIn('spec.?template', 'key == "metadata"'),
  differOnlyIn('spec.?template.?metadata', 'key == "annotations"'),
  differOnlyIn(
    'spec.?template.?metadata.?annotations',
    `key in ${JSON.stringify([RESTARTED_AT, RESTARTED_IN_PLACE_AT])}`,
  ),
].join(' && ');

const IS_GIVEN = `${OWNING_LABELS}.exists(key, key in oldObject.metadata.?labels.orValue({}))`;
const HAS_OTHER_CONTROLLER = `oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false) && !(owner.apiVersion.split("/")[0] in ["${API_GROUP}", "${COMPUTE_GROUP}"]))`;

/** See workers/compute-node/tolerations.ts. */
const TOLERATES_FOR_VMS = `request.namespace == OWN_NAMESPACE && request.name == "${TRIAL_POD}" && ${differOnlyIn('spec', 'key == "tolerations"')}`;

/** What each write of these resources must meet. */
const LIMITS: [resources: readonly string[], expression: string][] = [
  [['statefulsets', HOOK_TEMPLATE.plural, PLAYER_GUARD.plural], `${keeps('spec')} && ${OWN_METADATA}`],
  [
    WORKLOADS,
    `${differOnlyIn('spec', 'key in ["updateStrategy", "template"]')} && ${differOnlyIn('spec.?updateStrategy', 'key == "paused"')} && ${ONLY_RESTARTS} && ${OWN_METADATA}`,
  ],
  // A canary sizes, labels and adopts them.
  [['replicasets'], keeps('spec.?template')],
  // A hook may change any label or annotation of a pod.
  [
    ['pods'],
    `!${HAS_OTHER_CONTROLLER} || ${keeps('metadata.?ownerReferences')} && (${keeps('spec')} || ${TOLERATES_FOR_VMS})`,
  ],
  [
    ['services', 'configmaps'],
    `${IS_GIVEN} || object != null && ${keeps('data', 'binaryData')} && ${UNPINS} && ${OWN_METADATA}`,
  ],
  // A drain raises a limit for a moment. The API server keeps the spec.
  [
    ['resourcequotas'],
    `${keeps('status.?used')} && oldObject.spec.?hard.orValue({}).all(key, key in object.status.?hard.orValue({})) && ${OWN_METADATA}`,
  ],
  // Kubernetes would fill another type with the token of any ServiceAccount.
  [
    ['secrets'],
    `request.namespace == OWN_NAMESPACE || (oldObject == null ? object.type != "kubernetes.io/service-account-token" : object.metadata.name.startsWith("${SECRET_COPY_PREFIX}"))`,
  ],
];

export const ownKeysPolicyObjects = (): KubernetesObject[] =>
  policyObjects('holdfast-own-keys', {
    matchConstraints: {
      resourceRules: [
        matching('', ['pods', 'resourcequotas/status'], ['UPDATE']),
        matching('', ['services', 'configmaps'], ['UPDATE', 'DELETE']),
        matching('', ['secrets'], ['CREATE', 'UPDATE']),
        matching('apps', ['statefulsets', 'replicasets'], ['UPDATE']),
        matching(API_GROUP, [...WORKLOADS, HOOK_TEMPLATE.plural], ['UPDATE']),
        matching(HOLDFAST_GROUP, [PLAYER_GUARD.plural], ['UPDATE']),
      ],
    },
    matchConditions: [IS_HOLDFAST, IS_NO_HOOK_KIND],
    validations: LIMITS.map(([resources, expression]) => ({
      expression: `!(request.resource.resource in ${JSON.stringify(resources)}) || ${expression}`,
      message: 'Holdfast may change only its own keys of this object.',
      reason: 'Forbidden',
    })),
  });

export const systemNamespacePolicyObjects = (): KubernetesObject[] =>
  policyObjects('holdfast-not-in-kube-system', {
    matchConstraints: {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'kube-system' } },
      resourceRules: [{ ...matching('*', ['*/*'], ['*']), scope: 'Namespaced' }],
      // So that a workload there can say why it has no pods.
      excludeResourceRules: [
        matching('', ['events'], ['*']),
        ...[API_GROUP, HOLDFAST_GROUP, COMPUTE_GROUP].map((group) => matching(group, ['*/*'], ['*'])),
        matching('apps', ['deployments/status'], ['*']),
      ],
    },
    matchConditions: [IS_HOLDFAST],
    validations: [
      {
        expression: 'false',
        message:
          "Holdfast does not write in kube-system. Use another namespace, or name this one in the chart's value namespaces.",
        reason: 'Forbidden',
      },
    ],
  });
