/** The admission policies that refuse the deletion of a marked VM, and that warn before a namespace takes disks along. */
import { DELETE_PROTECTION_LABEL, KEY_PREFIX } from '../../core/compute-node/names.ts';
import {
  API_VERSION_NAME,
  COMPUTE_API_VERSION,
  COMPUTE_DISK,
  COMPUTE_GROUP,
  COMPUTE_NODE,
  COMPUTE_NODE_BACKUP,
} from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { policyObjects } from './objects.ts';

type Action = 'Deny' | 'Warn';

/** CEL expressions about `variables.vm`. */
interface Check {
  appliesIf: string;
  message: string;
}

/** A mistyped value protects too. */
const MARKED = {
  matchExpressions: [
    { key: DELETE_PROTECTION_LABEL, operator: 'Exists' },
    { key: DELETE_PROTECTION_LABEL, operator: 'NotIn', values: ['false'] },
  ],
};

const VM = 'variables.vm';
const NAME = `string(${VM}.metadata.name)`;
const IS_UNMARKED = `${VM}.metadata.?labels[?"${DELETE_PROTECTION_LABEL}"].orValue("false") == "false"`;
/** The volume of a claim that Holdfast has created for a root disk is retained. */
const HAS_DATA_IN_CLAIMS = [
  `has(${VM}.spec.root.claimName)`,
  `!${VM}.?status.?placement.?claimName.orValue("vm-").startsWith("vm-")`,
  `${VM}.spec.?dataDisks.orValue([]).exists(disk, has(disk.claimName))`,
].join(' || ');

const PROTECTED: Check = {
  appliesIf: 'true',
  message: `"ComputeNode " + ${NAME} + " is protected against deletion, and so is its namespace. To allow it, run: kubectl label computenode " + ${NAME} + " --namespace " + string(${VM}.metadata.namespace) + " ${DELETE_PROTECTION_LABEL}-"`,
};

const ERASES_CLAIMS: Check = {
  appliesIf: `${IS_UNMARKED} && (${HAS_DATA_IN_CLAIMS})`,
  message: `"ComputeNode " + ${NAME} + " has disks in PersistentVolumeClaims. Deleting a namespace deletes its claims in this cluster at once, even with deletionPolicy: Retain."`,
};

/** `dyn` hides the CRD's schema, which has no labels, from the type check. A deletion that has begun needs no check. */
const toRules = (vm: 'oldObject' | 'params', { appliesIf, message }: Check): object => ({
  variables: [{ name: 'vm', expression: `dyn(${vm})` }],
  validations: [
    {
      expression: `has(dyn(oldObject).metadata.deletionTimestamp) || has(${VM}.metadata.deletionTimestamp) || !(${appliesIf})`,
      messageExpression: message,
      reason: 'Forbidden',
    },
  ],
});

function onVmDeletion(name: string, action: Action, check: Check, objectSelector?: object): KubernetesObject[] {
  const rule = { apiGroups: [COMPUTE_GROUP], apiVersions: [API_VERSION_NAME], resources: [COMPUTE_NODE.plural] };
  const matchConstraints = {
    ...(objectSelector && { objectSelector }),
    resourceRules: [{ ...rule, operations: ['DELETE'] }],
  };
  return policyObjects(name, { matchConstraints, ...toRules('oldObject', check) }, action);
}

/** The API server runs the check for each selected ComputeNode of the namespace, from a cache of its own. */
function onNamespaceDeletion(name: string, action: Action, check: Check, selector: object = {}): KubernetesObject[] {
  return checkEach(name, action, COMPUTE_NODE.kind, toRules('params', check), selector);
}

function checkEach(
  name: string,
  action: Action,
  kind: string,
  rules: object,
  selector: object = {},
): KubernetesObject[] {
  const spec = {
    // With Fail, no namespace could be deleted while the CRD is missing.
    failurePolicy: 'Ignore',
    paramKind: { apiVersion: COMPUTE_API_VERSION, kind },
    matchConstraints: {
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['namespaces'], operations: ['DELETE'] }],
    },
    ...rules,
  };
  return policyObjects(name, spec, action, { paramRef: { selector, parameterNotFoundAction: 'Allow' } });
}

/** A marked VM is refused even in a terminating namespace. That then waits, which saves a node-local disk. */
export const vmProtectionObjects = (): KubernetesObject[] => [
  ...onVmDeletion('holdfast-vm-protection', 'Deny', PROTECTED, MARKED),
  ...onNamespaceDeletion('holdfast-vm-namespace-protection', 'Deny', PROTECTED, MARKED),
];

export const vmClaimWarningObjects = (): KubernetesObject[] => [
  ...onNamespaceDeletion('holdfast-vm-namespace-claims', 'Warn', ERASES_CLAIMS),
];

/**
 * For an installation with a list of namespaces. The deletion of a namespace removes the controller's Role at once, and no
 * new one can be created there, so nothing could release these objects any more.
 */
export const vmConfinedDeletionObjects = (): KubernetesObject[] =>
  [COMPUTE_NODE, COMPUTE_NODE_BACKUP, COMPUTE_DISK].flatMap(({ kind, plural }) => {
    const effect = kind === COMPUTE_DISK.kind ? ', which erases that disk,' : '';
    const validation = {
      expression: `has(dyn(oldObject).metadata.deletionTimestamp) || !dyn(params).metadata.?finalizers.orValue([]).exists(name, name.startsWith("${KEY_PREFIX}"))`,
      messageExpression: `"First delete ${kind} " + string(dyn(params).metadata.name) + "${effect} and wait until it is gone. Holdfast loses its permissions with the namespace, whose deletion would then never end."`,
      reason: 'Forbidden',
    };
    return checkEach(`holdfast-namespace-${plural}`, 'Deny', kind, { validations: [validation] });
  });
