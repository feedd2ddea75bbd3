/** Checks that the ValidatingAdmissionPolicies of the installed features are in force. */
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { admissionPolicies, admissionPolicyBindings } from '../../../kubernetes/resource-types.ts';
import { contains, type DoctorContext, expectedOfKind } from './context.ts';
import { type Finding, orOk, problem } from './findings.ts';
import { describeReinstall } from './installation.ts';

interface Policy extends KubernetesObject {
  spec?: { matchConditions?: unknown };
}

interface Binding extends KubernetesObject {
  spec?: { matchResources?: unknown };
}

export async function checkPolicies(context: DoctorContext): Promise<Finding[]> {
  const { client, installation } = context;
  const lists = await Promise.all([client.list(admissionPolicies), client.list(admissionPolicyBindings)]).catch(
    (error: unknown) => {
      if (isApiError(error, 'notFound')) return undefined;
      throw error;
    },
  );
  if (lists === undefined)
    return [problem('This cluster has no admission policies', 'Upgrade to Kubernetes 1.30 or newer.')];
  const wanted = expectedOfKind<Policy>(context, admissionPolicies.kind);
  const findings = wanted.flatMap((policy) => {
    const { name } = policy.metadata;
    const isNamed = ({ metadata }: KubernetesObject): boolean => metadata.name === name;
    const wantedBinding = expectedOfKind<Binding>(context, admissionPolicyBindings.kind).find(isNamed);
    const fault =
      findPolicyFault(lists[0].items.find(isNamed), policy, context.version) ??
      findBindingFault(lists[1].items.find(isNamed), wantedBinding);
    return fault === undefined ? [] : [problem(`The policy ${name} ${fault}`, describeReinstall(installation))];
  });
  return orOk(findings, `In force: ${wanted.map(({ metadata }) => metadata.name).join(', ') || 'none is needed'}`);
}

function findPolicyFault(installed: Policy | undefined, wanted: Policy, version: string): string | undefined {
  if (installed === undefined) return 'is missing';
  // The match conditions hold user names, which differ between installations.
  const isCurrent = contains(installed.spec, { ...wanted.spec, matchConditions: undefined });
  return isCurrent ? undefined : `differs from that of ${version}`;
}

function findBindingFault(installed: Binding | undefined, wanted: Binding | undefined): string | undefined {
  if (installed === undefined) return 'has no binding';
  const isNarrowed = installed.spec?.matchResources !== undefined && wanted?.spec?.matchResources === undefined;
  if (isNarrowed) return 'has a binding with matchResources, which must be removed';
  return contains(installed.spec, wanted?.spec) ? undefined : 'has a binding that does not enforce it';
}
