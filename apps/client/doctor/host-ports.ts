/** Checks that no namespace pays for its host ports with the right to run privileged pods. */
import { ALLOWED_HOST_PORTS_LABEL, BASELINE_POLICY, ENFORCE_LABEL } from '../../../core/pods/pod-security.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import {
  admissionPolicies,
  admissionPolicyBindings,
  gameDeployments,
  gameStatefulSets,
  namespaces,
} from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, listSome, ok, problem, warning } from './findings.ts';
import { describeReinstall } from './installation.ts';
import { listAll } from './resources.ts';

const SEE = 'see docs/security.md#host-ports';

const namesOf = (objects: KubernetesObject[]): string => listSome(objects.map(({ metadata }) => metadata.name));
const hasRange = ({ metadata }: KubernetesObject): boolean => metadata.labels?.[ALLOWED_HOST_PORTS_LABEL] !== undefined;
const levelOf = ({ metadata }: KubernetesObject): string | undefined => metadata.labels?.[ENFORCE_LABEL];
const isEnforced = (namespace: KubernetesObject): boolean => (levelOf(namespace) ?? 'privileged') !== 'privileged';

export async function checkHostPorts(context: DoctorContext): Promise<Finding[]> {
  const all = await listAll(context.client, namespaces);
  const privileged = all.filter((each) => !hasRange(each) && levelOf(each) === 'privileged');
  return [...(await checkRanges(context, all.filter(hasRange))), ...(await checkPrivileged(context, privileged))];
}

/** The check `policies` compares the policy with this version's. */
async function checkRanges({ client, installation }: DoctorContext, labelled: KubernetesObject[]): Promise<Finding[]> {
  if (labelled.length === 0) return [];
  const ref = { name: BASELINE_POLICY };
  const found = [
    await findObject(client, admissionPolicies, ref),
    await findObject(client, admissionPolicyBindings, ref),
  ];
  const [closed, open] = [labelled.filter(isEnforced), labelled.filter((each) => !isEnforced(each))];
  if (found.includes(undefined) && open.length > 0) {
    const message = `The policy ${BASELINE_POLICY} or its binding is missing, so privileged pods can run in ${namesOf(open)}`;
    return [problem(message, describeReinstall(installation))];
  }
  if (closed.length === 0) return [ok(`The policy ${BASELINE_POLICY} protects ${namesOf(open)}`)];
  const message = `Pod Security still refuses the host ports that ${ALLOWED_HOST_PORTS_LABEL} allows in ${namesOf(closed)}`;
  return [warning(message, `Let the policy ${BASELINE_POLICY} take over: ${SEE}.`)];
}

async function checkPrivileged({ client }: DoctorContext, privileged: KubernetesObject[]): Promise<Finding[]> {
  if (privileged.length === 0) return [];
  const workloads = [...(await listAll(client, gameDeployments)), ...(await listAll(client, gameStatefulSets))];
  const users = new Set(
    workloads.filter(({ spec }) => spec.hostPorts?.length).map(({ metadata }) => metadata.namespace),
  );
  const open = privileged.filter(({ metadata }) => users.has(metadata.name));
  if (open.length === 0) return [];
  const message = `The Pod Security level privileged lets whoever may create pods in ${namesOf(open)} take over a node`;
  return [warning(message, `If only host ports need that level, add the label ${ALLOWED_HOST_PORTS_LABEL}: ${SEE}.`)];
}

/** For `--before-uninstall`, whose list of leftovers includes the policy. */
export async function findProtectedNamespaces({ client }: DoctorContext): Promise<Finding[]> {
  const open = (await listAll(client, namespaces)).filter((each) => hasRange(each) && !isEnforced(each));
  if (open.length === 0) return [];
  const message = `Only the policy ${BASELINE_POLICY} keeps privileged pods out of ${namesOf(open)}`;
  return [warning(message, `Keep it and its binding, or first set ${ENFORCE_LABEL}=baseline there.`)];
}
