/** Finds out how Holdfast was installed. The chart and `holdfast install` give their objects the same names. */
import type { DeploymentMode } from '../../../core/deployment/forms.ts';
import type { DeploymentStatus } from '../../../crds/deployment.ts';
import type { KubernetesObject, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import {
  admissionPolicies,
  clusterRoles,
  type ObjectRef,
  type ResourceType,
  type Role,
} from '../../../kubernetes/resource-types.ts';
import { describeOwner, findOwner } from '../plan/owners.ts';
import { builtIn, RBAC_GROUP } from './resources.ts';

const NAME = 'holdfast';
const DEFAULT_NAMESPACE = 'holdfast-system';

export interface RoleBinding extends KubernetesObject {
  roleRef: { kind: string; name: string };
  subjects?: { kind: string; name: string; namespace?: string }[];
}

export interface ControllerContainer {
  args?: string[];
  env?: { name: string; value?: string; valueFrom?: object }[];
  envFrom?: object[];
}

/** A Deployment or a StatefulSet. */
export interface ControllerWorkload extends KubernetesObject {
  spec?: {
    template: {
      metadata?: PodTemplateSpec['metadata'];
      spec: { containers: ControllerContainer[]; initContainers?: { restartPolicy?: string }[] };
    };
  };
  status?: DeploymentStatus;
}

/** Named like the options of `holdfast install`. */
export interface Features {
  deployments?: DeploymentMode;
  vms: boolean;
  execHooks: boolean;
  /** These two default to true. */
  jobHooks?: boolean;
  agonesSdk?: boolean;
  deleteProtection: boolean;
  hookKinds?: string;
}

export interface Installation {
  /** The namespace of the controller's ServiceAccount. */
  namespace: string;
  /** The only namespaces that it serves. Absent for the whole cluster, and without `controller`. */
  namespaces?: readonly string[];
  /** The Helm release, if the chart was used. */
  release?: string;
  /** What holds the chart's values instead of Helm, such as `the Argo CD Application holdfast`. */
  gitOpsOwner?: string;
  /** Absent if the controller runs outside the cluster, or if the user may not read it. */
  controller?: ControllerWorkload;
  /** The cluster only runs the VMs of another cluster's controller. */
  isMember: boolean;
  features: Features;
  /** False if the user may not read everything that shows which features are on. */
  isFullyKnown: boolean;
}

export const CONTROLLER_ACCOUNT = NAME;

const clusterRoleBindings = builtIn<RoleBinding>(RBAC_GROUP, 'ClusterRoleBinding');

/** A feature counts as on if the controller has its flag or its role exists, so that the lack of either is noticed. */
export async function readInstallation(client: KubernetesClient): Promise<Installation> {
  let isFullyKnown = true;
  const find = <T extends KubernetesObject>(type: ResourceType<T>, ref: ObjectRef): Promise<T | undefined> =>
    findObject(client, type, ref).catch((error: unknown) => {
      if (!isApiError(error, 'forbidden')) throw error;
      isFullyKnown = false;
      return undefined;
    });
  const findRole = (suffix: string): Promise<Role | undefined> => find(clusterRoles, { name: `${NAME}-${suffix}` });
  const binding = await find(clusterRoleBindings, { name: NAME });
  const role = await find(clusterRoles, { name: NAME });
  // If the binding is what was lost, the role still names the Helm release.
  const marker = binding ?? role;
  const namespace =
    binding?.subjects?.find(({ name }) => name === CONTROLLER_ACCOUNT)?.namespace ??
    marker?.metadata.annotations?.['meta.helm.sh/release-namespace'] ??
    DEFAULT_NAMESPACE;
  const findController = (kind: string): Promise<ControllerWorkload | undefined> =>
    find(builtIn<ControllerWorkload>('apps', kind, true), { namespace, name: NAME });
  const controller = (await findController('Deployment')) ?? (await findController('StatefulSet'));
  const args = controller?.spec?.template.spec.containers[0]?.args ?? [];
  const namespaces = flagValue(args, '--namespaces')?.split(',');
  const mode = flagValue(args, '--deployments');
  const features = {
    deployments: mode === 'opt-in' || mode === 'replace' ? mode : modeOf(await findRole('deployments')),
    vms: args.includes('--vms') || (await findRole('vms')) !== undefined,
    execHooks: args.includes('--exec-hooks') || (await findRole('exec-hooks')) !== undefined,
    jobHooks: flagValue(args, '--hook-providers')?.split(',').includes('job') || mayCreate(role, 'jobs'),
    agonesSdk: Boolean(flagValue(args, '--agones-sdk-image')) || mayCreate(role, 'rolebindings'),
    deleteProtection: (await find(admissionPolicies, { name: `${NAME}-delete-protection-workloads` })) !== undefined,
    hookKinds: flagValue(args, '--hook-kinds'),
  };
  const labels = (marker ?? controller)?.metadata.labels ?? {};
  const release = labels['app.kubernetes.io/managed-by'] === 'Helm' ? labels['app.kubernetes.io/instance'] : undefined;
  const isMember = (marker ?? controller) === undefined && (await findRole('member')) !== undefined;
  const gitOpsOwner = findGitOpsOwner(controller ?? marker);
  return { namespace, namespaces, release, gitOpsOwner, controller, isMember, features, isFullyKnown };
}

/** Whether a Deployment or a StatefulSet may still have pods of an earlier template. */
export function isRollingOut(workload: Pick<ControllerWorkload, 'metadata' | 'status'> | undefined): boolean {
  if (workload?.status === undefined) return false;
  const { observedGeneration = 0, replicas = 0, updatedReplicas = 0 } = workload.status;
  return observedGeneration < (workload.metadata.generation ?? 0) || updatedReplicas < replicas;
}

/** Reads `--flag=value` and `--flag value`. The last one counts. */
export function flagValue(args: readonly string[], flag: string): string | undefined {
  const values = args.flatMap((arg, index) => {
    if (args[index - 1] === flag) return arg;
    return arg.startsWith(`${flag}=`) ? arg.slice(flag.length + 1) : [];
  });
  return values.at(-1);
}

function findGitOpsOwner(object: KubernetesObject | undefined): string | undefined {
  const helmRelease = object?.metadata.labels?.['helm.toolkit.fluxcd.io/name'];
  if (helmRelease !== undefined) return `the Flux HelmRelease ${helmRelease}`;
  const owner = object && findOwner(object);
  return owner === undefined || owner.tool === 'Helm' ? undefined : `the ${describeOwner(owner)}`;
}

/** Undefined without the role. */
const mayCreate = (role: Role | undefined, resource: string): boolean | undefined =>
  role?.rules?.some(({ resources, verbs }) => resources?.includes(resource) && verbs.includes('create'));

/** Only opt-in mode reads admission policies. */
function modeOf(role: Role | undefined): DeploymentMode | undefined {
  if (role === undefined) return undefined;
  return role.rules?.some(({ resources }) => resources?.includes(admissionPolicies.plural)) ? 'opt-in' : 'replace';
}

/** How to restore the objects of the installation. */
export function describeReinstall({ namespace, release, features }: Installation): string {
  if (release !== undefined) return `Run \`helm upgrade ${release} CHART --namespace ${namespace} --reuse-values\`.`;
  const flags = [
    features.deployments && `--deployments=${features.deployments}`,
    features.execHooks && '--exec-hooks',
    features.jobHooks && '--job-hooks',
    features.agonesSdk === false && '--no-agones-sdk',
    features.deleteProtection && '--delete-protection',
    features.hookKinds && `--hook-kinds=${features.hookKinds}`,
    features.vms && '--vms --vm-agent-image IMAGE --vm-runtime-image IMAGE',
  ];
  return `Run \`${['holdfast install', ...flags].filter(Boolean).join(' ')}\`, with any other flags that you installed with.`;
}
