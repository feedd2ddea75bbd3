/** The admission policies of `--deployments`. See docs/adr/0033-hold-back-the-native-controller.md. */
import { HELD_LABEL, STABLE_VALUES } from '../../core/deployment/held.ts';
import { DESIRED_ANNOTATION, REVISION_ANNOTATION } from '../../core/deployment/replica-sets.ts';
import { RECORD_CONDITION } from '../../core/deployment/rollout-record.ts';
import { CANARY_ANNOTATION, REPLICA_SET_POLICY } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { annotationOf, hasCanary, policyObjects } from './objects.ts';

/** The native controller's user name with and without `--use-service-account-credentials`. */
export const NATIVE_CONTROLLER_USERS = [
  'system:serviceaccount:kube-system:deployment-controller',
  'system:kube-controller-manager',
];

const hasRecreateCanary = (object: string): string =>
  `(${hasCanary(object)} && ${object}.spec.strategy.type == "Recreate")`;
const hadCondition = (...types: string[]): string =>
  `oldObject.status.?conditions.orValue([]).exists(each, each.type in ${JSON.stringify(types)})`;

const matching = (resource: string, operations: string[]): object => ({
  apiGroups: ['apps'],
  apiVersions: ['v1'],
  resources: [resource],
  operations,
});

const refuse = (condition: string, message: string): object => ({
  expression: `!(${condition})`,
  message,
  reason: 'Forbidden',
});

/** The native controller copies a Deployment's annotations to its new ReplicaSet, and notes the replicas when it scales one. */
export const replicaSetPolicyObjects = (users: string[] = NATIVE_CONTROLLER_USERS): KubernetesObject[] =>
  policyObjects(REPLICA_SET_POLICY, {
    matchConstraints: {
      resourceRules: [
        matching('replicasets', ['CREATE', 'UPDATE', 'DELETE']),
        matching('deployments/status', ['UPDATE']),
      ],
    },
    matchConditions: [
      { name: 'native-controller', expression: `request.userInfo.username in ${JSON.stringify(users)}` },
    ],
    variables: [
      { name: 'isStatus', expression: 'request.resource.resource == "deployments"' },
      {
        name: 'held',
        expression: `variables.isStatus || oldObject == null ? "" : oldObject.metadata.?labels[?"${HELD_LABEL}"].orValue("")`,
      },
    ],
    validations: [
      refuse(
        `request.operation == "CREATE" && ${hasCanary('object')} && ${annotationOf('object', REVISION_ANNOTATION)}.orValue("") != "1"`,
        `This is expected: Holdfast creates the ReplicaSets of a Deployment with the annotation ${CANARY_ANNOTATION}. If none appears, check that Holdfast is running.`,
      ),
      refuse(
        'request.operation == "UPDATE" && variables.held != "" && object.spec.replicas != oldObject.spec.replicas && ' +
          `!(variables.held == "stable" && ${annotationOf('object', DESIRED_ANNOTATION)}.orValue("") == string(object.spec.replicas))`,
        'This is expected: Holdfast moves the pods of this Deployment between its ReplicaSets.',
      ),
      // The garbage collector and the namespace controller can have the same user name. They set a propagation policy.
      refuse(
        `request.operation == "DELETE" && variables.held in ${JSON.stringify(STABLE_VALUES)} && !has(request.options.propagationPolicy)`,
        'This is expected: Holdfast needs the stable ReplicaSet for an abort.',
      ),
      refuse(
        `variables.isStatus && ${hasCanary('oldObject')} && ${hadCondition(RECORD_CONDITION, 'Stalled')}`,
        'This is expected: Holdfast writes the status of this Deployment until its rollout has ended.',
      ),
    ],
  });

const REMOVES_ANNOTATION = `oldObject != null && ${hasCanary('oldObject')} && !${hasCanary('object')}`;

/** While Holdfast is down, a template that is held back has no record, and shows only in the counts or the generation. */
const MAY_BE_HELD_BACK = [
  hadCondition(RECORD_CONDITION),
  'oldObject.status.?updatedReplicas.orValue(0) < oldObject.status.?replicas.orValue(0)',
  'oldObject.status.?observedGeneration.orValue(0) < oldObject.metadata.generation',
].join(' || ');

/** Unlike an annotation, a field manager applies to one request, so it cannot stay behind and allow a later accident. */
const OPT_OUT_MANAGER = 'holdfast-opt-out';
const IS_FORCED = `has(request.options.fieldManager) && request.options.fieldManager == "${OPT_OUT_MANAGER}"`;

/** Refuses the edits that would take a canary's steps away. Both modes have it. */
export const keepStepsPolicyObjects = (): KubernetesObject[] =>
  policyObjects('holdfast-keep-canary-steps', {
    matchConstraints: { resourceRules: [matching('deployments', ['CREATE', 'UPDATE'])] },
    matchConditions: [{ name: 'not-terminating', expression: '!has(object.metadata.deletionTimestamp)' }],
    validations: [
      // CEL cannot see the stable ReplicaSet, so a rollback looks like any other new template.
      refuse(
        `${REMOVES_ANNOTATION} && (${MAY_BE_HELD_BACK}) && !(${IS_FORCED})`,
        `metadata.annotations["${CANARY_ANNOTATION}"] cannot be removed while a rollout is pending, open or aborted, because all pods would get the template without steps. ` +
          'Keep it in the manifest. To go back, run `holdfast rollback deployment/NAME` and `holdfast status deployment/NAME`, and then repeat this change. ' +
          `To give all pods the current template, run \`kubectl annotate deployment/NAME ${CANARY_ANNOTATION}- --field-manager=${OPT_OUT_MANAGER}\`.`,
      ),
      // A Deployment that already has both is Stalled, and must stay editable.
      refuse(
        `${hasRecreateCanary('object')} && (oldObject == null || !${hasRecreateCanary('oldObject')})`,
        `spec.strategy.type cannot be Recreate together with the annotation ${CANARY_ANNOTATION}, because a canary runs two revisions at once. Use RollingUpdate, or remove the annotation.`,
      ),
    ],
  });

/** A Flux Kustomization removes what a field manager named `kubectl*` has added, unless it is told to merge. */
const IS_UNDONE_BY_FLUX = [
  'object.metadata.?labels[?"kustomize.toolkit.fluxcd.io/name"].hasValue()',
  `${annotationOf('object', 'kustomize.toolkit.fluxcd.io/ssa')}.orValue("").lowerAscii() != "merge"`,
  'has(request.options.fieldManager) && request.options.fieldManager.startsWith("kubectl")',
].join(' && ');

/** Warns at apply, without the admission server. */
export const warningPolicyObjects = (): KubernetesObject[] =>
  policyObjects(
    'holdfast-deployment-warnings',
    {
      failurePolicy: 'Ignore',
      matchConstraints: { resourceRules: [matching('deployments', ['CREATE', 'UPDATE'])] },
      validations: [
        refuse(
          `${hasRecreateCanary('object')} && object.spec.?paused.orValue(false)`,
          `Holdfast neither scales nor rolls out a Deployment that has spec.paused, Recreate and the annotation ${CANARY_ANNOTATION}. Its condition Stalled says what to edit.`,
        ),
        refuse(
          `${REMOVES_ANNOTATION} && object.spec.template != oldObject.spec.template`,
          `This update removes the annotation ${CANARY_ANNOTATION}, so all pods get its template without steps.`,
        ),
        refuse(
          `oldObject != null && !${hasCanary('oldObject')} && ${hasCanary('object')} && ${IS_UNDONE_BY_FLUX}`,
          `Flux removes the annotation ${CANARY_ANNOTATION} at its next reconciliation, and a new template then reaches all pods without steps. Add the annotation in Git.`,
        ),
      ],
    },
    'Warn',
  );
