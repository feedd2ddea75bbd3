/**
 * `holdfast install`: prepares a cluster and a Temporal namespace for the controller. Uses server-side apply, so it is
 * idempotent.
 */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { stringify } from 'yaml';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { agentAccessObjects } from '../../deploy/manifests/agents.ts';
import { agonesSdkObjects } from '../../deploy/manifests/agones-sdk.ts';
import { backupAuthorPolicyObjects, lockPolicyObjects } from '../../deploy/manifests/backups.ts';
import { baselinePolicyObjects } from '../../deploy/manifests/baseline-policy.ts';
import { annotationPolicyObjects, canaryPolicyObjects } from '../../deploy/manifests/canary-policy.ts';
import { claimObjects } from '../../deploy/manifests/claim-policy.ts';
import { commandPolicyObjects } from '../../deploy/manifests/command-policy.ts';
import { deleteProtectionObjects } from '../../deploy/manifests/delete-protection.ts';
import { NATIVE_CONTROLLER_USERS } from '../../deploy/manifests/deployment-policies.ts';
import { deploymentObjects } from '../../deploy/manifests/deployments.ts';
import { hostPortPolicyObjects } from '../../deploy/manifests/host-port-policy.ts';
import { notifierPolicyObjects } from '../../deploy/manifests/notifier-policy.ts';
import { playersPolicyObjects } from '../../deploy/manifests/players-policy.ts';
import { execHookObjects, hookKindObjects, rbacObjects } from '../../deploy/manifests/rbac.ts';
import { releasePolicyObjects } from '../../deploy/manifests/release-policy.ts';
import { servicePolicyObjects } from '../../deploy/manifests/service-policy.ts';
import { templateFieldsPolicyObjects } from '../../deploy/manifests/template-fields-policy.ts';
import {
  LEASE_READER,
  leaseReaderBinding,
  metricsReaderRole,
  releaseMemberRole,
  userRoleObjects,
} from '../../deploy/manifests/user-roles.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import {
  admissionPolicies,
  admissionPolicyBindings,
  customResourceDefinitions,
  namespaces,
  type ResourceType,
} from '../../kubernetes/resource-types.ts';
import { readConfig } from '../../workers/config.ts';
import { pollUntilTrue } from '../client/poll.ts';
import { addVmInstallOptions, type VmInstallFlags, vmObjects } from './install-vms.ts';
import { addClusterOptions, addTemporalOptions, type ClusterFlags, type TemporalFlags } from './options.ts';
import { connectCommand } from './temporal.ts';

interface InstallFlags extends ClusterFlags, TemporalFlags, VmInstallFlags {
  agonesSdk?: boolean;
  jobHooks?: boolean;
  deleteProtection?: boolean;
  deployments?: string;
  execHooks?: boolean;
  hookKinds?: string;
  nativeControllerUsers?: string[];
  dryRun?: boolean;
  temporal: boolean;
}

const ESTABLISH_TIMEOUT_MS = 30_000;

const clusterScoped = (group: string, plural: string, kind: string): ResourceType => ({
  group,
  version: 'v1',
  plural,
  kind,
  namespaced: false,
});
const RBAC = 'rbac.authorization.k8s.io';
/** The API resource of each kind that is installed. */
const TYPES: Readonly<Record<string, ResourceType>> = {
  CustomResourceDefinition: customResourceDefinitions,
  Namespace: namespaces,
  ServiceAccount: { group: '', version: 'v1', plural: 'serviceaccounts', kind: 'ServiceAccount', namespaced: true },
  ResourceQuota: { group: '', version: 'v1', plural: 'resourcequotas', kind: 'ResourceQuota', namespaced: true },
  DaemonSet: { group: 'apps', version: 'v1', plural: 'daemonsets', kind: 'DaemonSet', namespaced: true },
  PriorityClass: clusterScoped('scheduling.k8s.io', 'priorityclasses', 'PriorityClass'),
  Role: { group: RBAC, version: 'v1', plural: 'roles', kind: 'Role', namespaced: true },
  RoleBinding: { group: RBAC, version: 'v1', plural: 'rolebindings', kind: 'RoleBinding', namespaced: true },
  ClusterRole: clusterScoped(RBAC, 'clusterroles', 'ClusterRole'),
  ClusterRoleBinding: clusterScoped(RBAC, 'clusterrolebindings', 'ClusterRoleBinding'),
  ValidatingAdmissionPolicy: admissionPolicies,
  ValidatingAdmissionPolicyBinding: admissionPolicyBindings,
};

const EXAMPLES = `
Examples:
  holdfast install                       install CRDs, RBAC and Temporal's search attributes
  holdfast install --no-temporal         install only the Kubernetes objects
  holdfast install --delete-protection   reject deletions that io.tencent.bcs.dev/deletion-allow does not allow
  holdfast install --hook-kinds deployments.v1.apps=Deployment,configmaps.v1=ConfigMap
                                         let the kubernetes hook provider access these kinds as well as pods
  holdfast install --exec-hooks          let the exec hook provider run commands in pods
  holdfast install --deployments=opt-in  let the controller run canaries of the Deployments that opt in
  holdfast install --vms --vm-agent-image REGISTRY/vm-agent:TAG --vm-runtime-image REGISTRY/vm-runtime:TAG
                                         also prepare the cluster for virtual machines
  holdfast install --dry-run             print the manifests without applying them`;

export function addInstallCommand(program: Command): void {
  const command = program
    .command('install')
    .description("Applies CRDs and RBAC to the cluster and registers Temporal's search attributes; safe to repeat.")
    .option('--dry-run', 'print the manifests without applying them')
    .option('--no-temporal', 'skip registering the Temporal search attributes')
    .option(
      '--delete-protection',
      'also install the admission policy that enforces io.tencent.bcs.dev/deletion-allow; undo with kubectl delete -f deploy/delete-protection.yaml',
    )
    .option(
      '--hook-kinds <kinds>',
      'also grant RBAC permissions for hooks to read and annotate these comma-separated kinds, such as deployments.v1.apps=Deployment; pass the same value to `holdfast controller`',
    )
    .option(
      '--exec-hooks',
      'also grant pods/exec, so that anyone who can write hooks can run commands in the pods of their namespace; pass the same flag to `holdfast controller`; undo with kubectl delete clusterrole,clusterrolebinding holdfast-exec-hooks',
    )
    .option('--job-hooks', "also grant the permissions for Jobs and logs; add job to the controller's --hook-providers")
    .option(
      '--no-agones-sdk',
      'withhold the permissions to create ServiceAccounts and RoleBindings for fleet.agonesSdk',
    )
    .option(
      '--deployments <mode>',
      'also grant the permissions to manage apps/v1 Deployments: opt-in or replace; pass the same value to `holdfast controller`',
    )
    .option(
      '--native-controller-users <names>',
      `with --deployments=opt-in, the comma-separated user names of the native Deployment controller (default: ${NATIVE_CONTROLLER_USERS.join()})`,
      parseUserNames,
    )
    .addOption(new Option('--write-paused', 'has no effect: the controller always has that permission').hideHelp())
    .addHelpText('after', EXAMPLES);
  addTemporalOptions(addClusterOptions(addVmInstallOptions(command))).action((flags: InstallFlags) => install(flags));
}

function parseUserNames(text: string): string[] {
  const names = text.split(',').map((name) => name.trim());
  if (names.includes('')) throw new InvalidArgumentError('A user name cannot be empty.');
  return names;
}

export async function controllerObjects(flags: InstallFlags): Promise<KubernetesObject[]> {
  // Imported lazily, because building the schemas would slow down every other command.
  const { KIND_DEFINITIONS, toCustomResourceDefinition } = await import('../../crds/definition.ts');
  const crds = KIND_DEFINITIONS.map((definition) => toCustomResourceDefinition(definition) as KubernetesObject);
  const protection = flags.deleteProtection === true ? deleteProtectionObjects() : [];
  const { hooks, deployments } = readConfig(
    { 'hook-kinds': flags.hookKinds, deployments: flags.deployments },
    process.env,
  );
  const execHooks = flags.execHooks === true ? execHookObjects() : [];
  return [
    ...crds,
    ...commandPolicyObjects(),
    ...releasePolicyObjects(),
    ...canaryPolicyObjects(),
    ...annotationPolicyObjects(deployments !== undefined),
    ...notifierPolicyObjects(),
    ...playersPolicyObjects(),
    ...hostPortPolicyObjects(),
    ...servicePolicyObjects(),
    ...baselinePolicyObjects(),
    ...templateFieldsPolicyObjects(),
    ...claimObjects(),
    ...agonesSdkObjects(),
    ...lockPolicyObjects(),
    ...backupAuthorPolicyObjects(),
    ...(flags.vms ? [] : agentAccessObjects()),
    ...rbacObjects(flags),
    ...userRoleObjects(),
    leaseReaderBinding(),
    releaseMemberRole(),
    metricsReaderRole(),
    ...hookKindObjects(hooks.kinds),
    ...execHooks,
    ...protection,
    ...(deployments ? deploymentObjects(deployments.mode, flags.nativeControllerUsers) : []),
  ];
}

async function install(flags: InstallFlags): Promise<void> {
  const hasController = flags.vmMember !== true;
  const objects = [...(hasController ? await controllerObjects(flags) : []), ...vmObjects(flags)];
  if (flags.dryRun === true) {
    const documents = objects.map((object) => stringify(object, { lineWidth: 0, aliasDuplicateObjects: false }));
    process.stdout.write(documents.join('---\n'));
    return;
  }
  const { createKubernetesClient } = await import('../../kubernetes/client.ts');
  const client = createKubernetesClient({ kubeconfigPath: flags.kubeconfig, context: flags.context, env: process.env });
  try {
    await requireAdmissionPolicies(client);
    await applyAll(client, objects);
    const crds = objects.filter(({ kind }) => kind === customResourceDefinitions.kind);
    await Promise.all(crds.map(({ metadata }) => waitUntilEstablished(client, metadata.name)));
    if (hasController) printLine('the CRDs are established');
  } finally {
    await client.close();
  }
  if (hasController && flags.temporal) await installTemporal(flags);
}

/** Runs before the first change. Any other error is left to the first apply, which names its object. */
async function requireAdmissionPolicies(client: KubernetesClient): Promise<void> {
  await client.latestVersion(admissionPolicies, {}).catch((cause: unknown) => {
    if (isApiError(cause, 'notFound'))
      throw new UserFacingError('Holdfast needs Kubernetes 1.30 or newer, for its admission policies', { cause });
  });
}

/** A busy API server can be slow to apply a CRD. No pod waits for this request, so a long timeout is harmless. */
const APPLY_TIMEOUT_MS = 50_000;

/** Stops at the first failure, so a role is never installed without the policy that precedes and limits it. */
export async function applyAll(client: KubernetesClient, objects: readonly KubernetesObject[]): Promise<void> {
  for (const object of objects) await apply(client, object);
}

async function apply(client: KubernetesClient, object: KubernetesObject): Promise<void> {
  const type = TYPES[object.kind ?? ''];
  if (type === undefined) throw new Error(`cannot install unknown kind ${object.kind}`);
  try {
    const patch = { kind: 'apply', body: object, force: true } as const;
    await client.patch(type, object.metadata, patch, { timeoutMs: APPLY_TIMEOUT_MS });
    printLine(`${object.kind} ${object.metadata.name} applied`);
  } catch (cause) {
    const isOptional = object.kind === 'ClusterRoleBinding' && object.metadata.name === LEASE_READER;
    if (isOptional && isApiError(cause, 'forbidden', 'invalid', 'badRequest')) {
      process.stderr.write(
        `warning: ClusterRoleBinding ${LEASE_READER} was refused. Bind that ClusterRole to your users' group, or they cannot tell when a status is stale. ${formatErrorLine(cause)}\n`,
      );
      return;
    }
    throw new UserFacingError(`${object.kind} ${object.metadata.name} was not applied: ${formatErrorLine(cause)}`, {
      cause,
    });
  }
}

interface Definition extends KubernetesObject {
  status?: { conditions?: { type: string; status: string }[] };
}

async function waitUntilEstablished(client: KubernetesClient, name: string): Promise<void> {
  const isEstablished = async () => {
    const { status }: Definition = await client.get(customResourceDefinitions, { name });
    return (
      status?.conditions?.some((condition) => condition.type === 'Established' && condition.status === 'True') === true
    );
  };
  if (await pollUntilTrue(isEstablished, ESTABLISH_TIMEOUT_MS)) return;
  throw new UserFacingError(
    `CRD ${name} is not established after ${ESTABLISH_TIMEOUT_MS / 1000} s: kubectl describe crd ${name}`,
  );
}

async function installTemporal(flags: TemporalFlags): Promise<void> {
  const { registerSearchAttributes } = await import('../../workers/temporal/search-attributes.ts');
  const temporal = await connectCommand({ ...flags, identity: 'holdfast install' });
  try {
    const names = await registerSearchAttributes(temporal);
    const outcome = names.length === 0 ? 'are registered already' : `registered: ${names.join(', ')}`;
    printLine(`search attributes in Temporal's namespace ${temporal.namespace} ${outcome}`);
  } finally {
    await temporal.close();
  }
}

function printLine(line: string): void {
  process.stdout.write(`${line}\n`);
}
