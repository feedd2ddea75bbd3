/** The admission policies of `--deployments=opt-in`. See docs/adr/0033-hold-back-the-native-controller.md. */
import { HELD_LABEL, STABLE_VALUES } from '../../core/deployment/held.ts';
import { DESIRED_ANNOTATION, REVISION_ANNOTATION } from '../../core/deployment/replica-sets.ts';
import { RECORD_CONDITION } from '../../core/deployment/rollout-record.ts';
import { CANARY_ANNOTATION, REPLICA_SET_POLICY } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { policyObjects } from './objects.ts';

/** The native controller's user name with and without `--use-service-account-credentials`. */
export const NATIVE_CONTROLLER_USERS = [
  'system:serviceaccount:kube-system:deployment-controller',
  'system:kube-controller-manager',
];

const annotationOf = (object: string, key: string): string => `${object}.?metadata.?annotations[?"${key}"]`;
const hasAnnotation = (object: string): string => `${annotationOf(object, CANARY_ANNOTATION)}.hasValue()`;
const isRecreate = (object: string): string => `(${object}.spec.strategy.type == "Recreate")`;
const isPausedForm = (object: string): string =>
  `(${hasAnnotation(object)} && ${object}.spec.?paused.orValue(false) && ${isRecreate(object)})`;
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
        `request.operation == "CREATE" && ${hasAnnotation('object')} && ${annotationOf('object', REVISION_ANNOTATION)}.orValue("") != "1"`,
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
        `variables.isStatus && ${hasAnnotation('oldObject')} && ${hadCondition(RECORD_CONDITION, 'Stalled')}`,
        'This is expected: Holdfast writes the status of this Deployment until its rollout has ended.',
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
          `${hasAnnotation('object')} && ${isRecreate('object')} && !${isPausedForm('object')}`,
          `With spec.strategy.type Recreate, a new template deletes all pods at once, which is an outage, and the steps in ${CANARY_ANNOTATION} do not run. Use the strategy RollingUpdate.`,
        ),
        refuse(
          isPausedForm('object'),
          `Holdfast neither scales nor rolls out a Deployment that has spec.paused, Recreate and the annotation ${CANARY_ANNOTATION}. Its condition Stalled says what to edit.`,
        ),
        refuse(
          `oldObject != null && ${hasAnnotation('oldObject')} && !${hasAnnotation('object')} && (${hadCondition(RECORD_CONDITION)} || object.spec.template != oldObject.spec.template)`,
          `This update removes the annotation ${CANARY_ANNOTATION}, so all pods now get the current template without steps, also if its rollout was aborted.`,
        ),
        refuse(
          `oldObject != null && !${hasAnnotation('oldObject')} && ${hasAnnotation('object')} && ${IS_UNDONE_BY_FLUX}`,
          `Flux removes the annotation ${CANARY_ANNOTATION} at its next reconciliation, and a new template then reaches all pods without steps. Add the annotation in Git.`,
        ),
      ],
    },
    'Warn',
  );
