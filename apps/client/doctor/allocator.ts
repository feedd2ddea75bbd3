/** Checks the allocator, if the chart has installed one. */
import {
  AGGREGATED_APIS,
  ALLOCATOR_LEASE_NAMESPACE,
  ALLOCATOR_LEASE_ROLE,
  ALLOCATOR_NAME,
  ALLOCATOR_SECRETS,
} from '../../../core/installation/allocator.ts';
import { CLAIM_POLICY, podSelectorOf } from '../../../crds/api.ts';
import type { DeploymentStatus } from '../../../crds/deployment.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { admissionPolicies, admissionPolicyBindings, secrets } from '../../../kubernetes/resource-types.ts';
import { checkAllocationApi } from './allocation-api.ts';
import { findCertificateFault } from './certificate.ts';
import { describeSetValues } from './chart-values.ts';
import type { DoctorContext } from './context.ts';
import { describeFailure, type Finding, listSome, ok, problem, warning } from './findings.ts';
import { type ControllerContainer, describeReinstall, flagValue, type RoleBinding } from './installation.ts';
import { argsOf, builtIn, ignoreForbidden, RBAC_GROUP } from './resources.ts';

interface PodSpec {
  containers: ControllerContainer[];
  volumes?: { name: string; secret?: { secretName: string } }[];
}

interface Allocator extends KubernetesObject {
  spec?: { replicas?: number; template: { spec: PodSpec } };
  status?: DeploymentStatus;
}

const allocators = builtIn<Allocator>('apps', 'Deployment', true);
const namespaces = builtIn('', 'Namespace');
const roleBindings = builtIn<RoleBinding>(RBAC_GROUP, 'RoleBinding', true);

export async function checkAllocator(context: DoctorContext): Promise<Finding[]> {
  const { client, installation } = context;
  const ref = { namespace: installation.namespace, name: ALLOCATOR_NAME };
  const allocator = await findObject(client, allocators, ref).catch(ignoreForbidden);
  if (allocator?.spec === undefined) return [];
  const pod = allocator.spec.template.spec;
  const args = pod.containers[0]?.args ?? [];
  const served = flagValue(args, '--namespaces')?.split(',') ?? [];
  // A user who may not read Secrets still gets the other results.
  const reads = [
    ...served.map((namespace) => checkServedNamespace(context, namespace)),
    checkLeaseNamespace(context),
    checkClaimPolicy(context),
    checkCertificates(context, pod),
    ...(flagValue(args, '--kubernetes-api') === 'true'
      ? AGGREGATED_APIS.map((api) => checkAllocationApi(context, api))
      : []),
  ].map((read) => read.catch(describeFailure));
  const findings = [...checkReplicas(context, allocator), ...(await Promise.all(reads)).flat()];
  if (flagValue(args, '--client-auth') === 'false') {
    const message = 'The allocator checks no client, so anyone who reaches it can take servers and release claims';
    const fix = describeSetValues(installation, 'allocator.tls.enabled=true', 'allocator.clientAuth.enabled=true');
    findings.push(warning(message, `Unless a service mesh checks them, give the matchmakers a certificate. ${fix}`));
  }
  const isServing = findings.every(({ status }) => status !== 'problem');
  return isServing ? [ok(`The allocator serves ${listSome(served)}`), ...findings] : findings;
}

function checkReplicas({ installation }: DoctorContext, allocator: Allocator): Finding[] {
  const [wanted, ready] = [allocator.spec?.replicas ?? 1, allocator.status?.readyReplicas ?? 0];
  if (wanted === 0)
    return [problem('The allocator is scaled to 0', describeSetValues(installation, 'allocator.replicas=2'))];
  if (ready >= wanted) return [];
  const pods = `pods -n ${installation.namespace} -l ${podSelectorOf('allocator')}`;
  const fix = `See \`kubectl describe ${pods}\`, and their log. If there is no pod, see \`kubectl describe ${argsOf(allocator)}\`.`;
  if (ready === 0) return [problem('The allocator has no ready replica, so its callers get no server', fix)];
  return [warning(`The allocator has only ${ready} of ${wanted} replicas ready`, fix)];
}

/** Says what keeps the allocator out of a namespace, if anything does. */
async function findAccessFault(
  { client, installation }: DoctorContext,
  namespace: string,
  name: string,
): Promise<'namespace' | 'binding' | undefined> {
  const binding = await findObject(client, roleBindings, { namespace, name });
  const isBound = binding?.subjects?.some(
    (subject) => subject.name === ALLOCATOR_NAME && subject.namespace === installation.namespace,
  );
  if (isBound) return undefined;
  return (await findObject(client, namespaces, { name: namespace })) ? 'binding' : 'namespace';
}

async function checkServedNamespace(context: DoctorContext, namespace: string): Promise<Finding[]> {
  const fault = await findAccessFault(context, namespace, ALLOCATOR_NAME);
  if (fault === undefined) return [];
  const [subject, restore] = [`The allocator cannot serve ${namespace}`, describeReinstall(context.installation)];
  if (fault === 'binding') return [problem(`${subject}: its RoleBinding ${ALLOCATOR_NAME} there is missing`, restore)];
  const fix = `Remove it from the chart's allocator.namespaces, or create it and restore its RoleBinding. ${restore}`;
  return [problem(`${subject}: the namespace does not exist`, fix)];
}

async function checkLeaseNamespace(context: DoctorContext): Promise<Finding[]> {
  const fault = await findAccessFault(context, ALLOCATOR_LEASE_NAMESPACE, ALLOCATOR_LEASE_ROLE);
  if (fault === undefined) return [];
  const missing = `${fault === 'binding' ? `RoleBinding ${ALLOCATOR_LEASE_ROLE} in the ` : ''}namespace ${ALLOCATOR_LEASE_NAMESPACE}`;
  const message = `The ${missing} is missing, so every allocation with an ID fails`;
  return [problem(message, describeReinstall(context.installation))];
}

/** The check `policies` compares it with this version's. */
async function checkClaimPolicy({ client, installation }: DoctorContext): Promise<Finding[]> {
  const ref = { name: CLAIM_POLICY };
  const found = [
    await findObject(client, admissionPolicies, ref),
    await findObject(client, admissionPolicyBindings, ref),
  ];
  if (!found.includes(undefined)) return [];
  const message = `The policy ${CLAIM_POLICY} or its binding is missing, so nothing limits the allocator's patches of pods`;
  return [problem(message, describeReinstall(installation))];
}

async function checkCertificates(context: DoctorContext, { volumes = [] }: PodSpec): Promise<Finding[]> {
  const [server, trusted] = ['tls', 'clients'].map(
    (wanted) => volumes.find(({ name }) => name === wanted)?.secret?.secretName,
  );
  const checks = [
    ...(server === undefined ? [] : [checkSecret(context, server)]),
    ...(trusted === ALLOCATOR_SECRETS.server ? [checkSecret(context, ALLOCATOR_SECRETS.client)] : []),
    ...(trusted === undefined || trusted === ALLOCATOR_SECRETS.server ? [] : [checkSecret(context, trusted, true)]),
  ];
  return (await Promise.all(checks)).flat();
}

/** A bundle has certificates under any keys. */
async function checkSecret(context: DoctorContext, name: string, isBundle = false): Promise<Finding[]> {
  const { namespace } = context.installation;
  const subject = `Secret ${namespace}/${name}`;
  const fix = Object.values<string>(ALLOCATOR_SECRETS).includes(name)
    ? `A running controller repairs this within a minute. If none does, read \`kubectl logs -n ${namespace} -l ${podSelectorOf('controller')}\`.`
    : 'Put a valid certificate into that Secret. The allocator loads it without a restart.';
  const secret = await findObject(context.client, secrets, { namespace, name });
  if (secret === undefined) return [problem(`The ${subject} is missing`, fix)];
  return (isBundle ? Object.keys(secret.data ?? {}) : ['tls.crt']).flatMap((key) => {
    const chain = Buffer.from(secret.data?.[key] ?? '', 'base64').toString();
    // Only the clients know which CA they trust, so this judges the dates alone.
    const fault = findCertificateFault({ chain, caBundle: chain }, context.nowMs);
    return fault
      ? [{ status: fault.status, message: `The certificate ${key} in the ${subject} ${fault.message}`, fix }]
      : [];
  });
}
