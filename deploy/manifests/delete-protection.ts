/**
 * Optional ValidatingAdmissionPolicies that reject a delete unless the object's label allows it. The source of
 * deploy/delete-protection.yaml.
 */
import {
  API_GROUP,
  API_VERSION_NAME,
  COMPUTE_GROUP,
  GAME_DEPLOYMENT,
  GAME_STATEFUL_SET,
  HOOK_TEMPLATE,
} from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { policyObjects } from './objects.ts';

/** `Always` allows deletion. `Cascading` allows it for a workload scaled to 0. Any other value, or none, forbids it. */
const DELETION_ALLOW_LABEL = 'io.tencent.bcs.dev/deletion-allow';

/** One policy. In its CEL expressions, `oldObject` is the object to delete and `variables.allow` is its label value. */
interface Protection {
  name: string;
  rule: { apiGroups: string[]; apiVersions: string[]; resources: string[] };
  /** If absent, the policy applies to every object that matches `rule`. */
  onlyIf?: { name: string; expression: string };
  /** All must pass. `message` is a CEL expression, appended to the object's kind and name in the rejection. */
  checks: { expression: string; message: string }[];
}

const holdfastResources = (...resources: string[]) => ({
  apiGroups: [API_GROUP],
  apiVersions: [API_VERSION_NAME],
  resources,
});

const IS_ALWAYS = 'variables.allow == "Always"';
/** Deleting a namespace deletes its pods anyway. Protecting its objects would only leave it stuck in Terminating. */
const IS_NAMESPACE_TERMINATING = 'has(namespaceObject.metadata.deletionTimestamp)';
const IS_WORKLOAD_KIND = `oldObject.spec.names.kind in ["${GAME_DEPLOYMENT.kind}", "${GAME_STATEFUL_SET.kind}"]`;
/** Deleting the ComputeNode CRD deletes every disk, and deleting the ComputeCluster CRD disconnects every member cluster. */
const IS_COMPUTE_KIND = `oldObject.spec.group == "${COMPUTE_GROUP}"`;
const SET_LABEL = `" is protected against deletion: set its label ${DELETION_ALLOW_LABEL} to Always`;

const PROTECTIONS: readonly Protection[] = [
  {
    name: 'holdfast-delete-protection-workloads',
    rule: holdfastResources(GAME_DEPLOYMENT.plural, GAME_STATEFUL_SET.plural),
    checks: [
      {
        expression: `variables.allow in ["Always", "Cascading"] || ${IS_NAMESPACE_TERMINATING}`,
        message: `${SET_LABEL}, or to Cascading and scale it to 0."`,
      },
      {
        expression: `variables.allow != "Cascading" || oldObject.spec.replicas == 0 || ${IS_NAMESPACE_TERMINATING}`,
        message: `" is deleted only when it is scaled to 0, because its label ${DELETION_ALLOW_LABEL} is Cascading; spec.replicas is " + string(oldObject.spec.replicas) + "."`,
      },
      {
        // Without `dyn`, the type checker warns that a GameStatefulSet has no such field.
        expression: `variables.allow != "Cascading" || dyn(oldObject).?status.?fleet.?claimed.orValue(0) == 0 || ${IS_NAMESPACE_TERMINATING}`,
        message: `" is deleted only when its matches are over, because its label ${DELETION_ALLOW_LABEL} is Cascading; see status.fleet.claimed."`,
      },
    ],
  },
  {
    name: 'holdfast-delete-protection-hook-templates',
    rule: holdfastResources(HOOK_TEMPLATE.plural),
    checks: [{ expression: `${IS_ALWAYS} || ${IS_NAMESPACE_TERMINATING}`, message: `${SET_LABEL}."` }],
  },
  {
    name: 'holdfast-delete-protection-crds',
    rule: { apiGroups: ['apiextensions.k8s.io'], apiVersions: ['v1'], resources: ['customresourcedefinitions'] },
    // Match on the object, because a deletecollection request has no name.
    onlyIf: {
      name: 'workloads',
      expression: `(oldObject.spec.group == "${API_GROUP}" && ${IS_WORKLOAD_KIND}) || ${IS_COMPUTE_KIND}`,
    },
    // A policy cannot see whether objects of the kind are left, so Cascading has no safe meaning here.
    checks: [{ expression: IS_ALWAYS, message: `${SET_LABEL}. All objects of its kind are deleted with it."` }],
  },
];

/** The policies and their bindings. */
export const deleteProtectionObjects = (): KubernetesObject[] => PROTECTIONS.flatMap(toObjects);

function toObjects({ name, rule, onlyIf, checks }: Protection): KubernetesObject[] {
  return policyObjects(name, {
    matchConstraints: { resourceRules: [{ ...rule, operations: ['DELETE'] }] },
    ...(onlyIf === undefined ? {} : { matchConditions: [onlyIf] }),
    variables: [
      { name: 'subject', expression: 'request.kind.kind + " " + oldObject.metadata.name' },
      { name: 'labels', expression: 'has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}' },
      { name: 'allow', expression: `variables.labels[?"${DELETION_ALLOW_LABEL}"].orValue("")` },
    ],
    validations: checks.map(({ expression, message }) => ({
      expression,
      messageExpression: `variables.subject + ${message}`,
      reason: 'Forbidden',
    })),
  });
}
