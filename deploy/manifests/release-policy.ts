/** The admission policies that let a Release act only where its author could. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { CONNECT_VERB, LOCAL_CLUSTER, MAX_CLUSTERS } from '../../crds/release/constants.ts';
import { releases } from '../../kubernetes/resource-types.ts';
import { authorPolicy, inNamespace, secretValidation } from './author-policy.ts';
import { RELEASE_MEMBER_RULES } from './rbac.ts';

/** The cost limits of CEL allow two authorization checks in an expression, and 28 in a policy. */
const SECRETS_PER_POLICY = 16;

/**
 * `list` stands for the three verbs that read. A Release sends `resume` only on a user's command and `promote` only in a
 * rollback, so its author needs neither.
 */
const UNCHECKED_VERBS: readonly string[] = ['get', 'watch', 'resume', 'promote'];

function memberPolicy(): KubernetesObject[] {
  const permissions = RELEASE_MEMBER_RULES.flatMap(({ apiGroups: [group = ''], resources, verbs }) =>
    resources.flatMap((resource) =>
      verbs.filter((verb) => !UNCHECKED_VERBS.includes(verb)).map((verb) => ({ group, resource, verb })),
    ),
  );
  const coversLocal = `!has(stage.clusters) || "${LOCAL_CLUSTER}" in stage.clusters`;
  return authorPolicy('holdfast-release-members', releases, {
    variables: [
      { name: 'stage', expression: `object.spec.stages.map(stage, ${coversLocal}).indexOf(true)` },
      {
        name: 'refusal',
        expression: `"spec.stages[" + string(variables.stage) + "].clusters covers ${LOCAL_CLUSTER}, but " + request.userInfo.username + " lacks the RBAC verb "`,
      },
    ],
    validations: permissions.map(({ group, resource, verb }) => ({
      expression: `variables.stage < 0 || ${inNamespace(group, resource)}.check("${verb}").allowed()`,
      messageExpression: `variables.refusal + "${verb} on ${resource}"`,
      reason: 'Forbidden',
    })),
  });
}

function secretPolicies(): KubernetesObject[] {
  const validations = Array.from({ length: MAX_CLUSTERS }, (_, index) =>
    secretValidation(`spec.clusters[${index}].kubeconfigSecret`, `variables.count <= ${index}`),
  );
  return Array.from({ length: Math.ceil(MAX_CLUSTERS / SECRETS_PER_POLICY) }, (_, part) =>
    authorPolicy(`holdfast-release-secrets-${part + 1}`, releases, {
      variables: [{ name: 'count', expression: 'has(object.spec.clusters) ? size(object.spec.clusters) : 0' }],
      validations: validations.slice(part * SECRETS_PER_POLICY, (part + 1) * SECRETS_PER_POLICY),
    }),
  ).flat();
}

/** A cluster is a host that the controller calls. Its removal, and any other edit of the Release, need no such verb. */
const clustersPolicy = (): KubernetesObject[] =>
  authorPolicy('holdfast-release-clusters', releases, {
    validations: [
      {
        expression: `object.spec.?clusters.orValue([]).all(each, oldObject != null && each in oldObject.spec.?clusters.orValue([])) || ${inNamespace(releases.group, releases.plural)}.check("${CONNECT_VERB}").allowed()`,
        messageExpression: `"spec.clusters: " + request.userInfo.username + " lacks the RBAC verb ${CONNECT_VERB} on releases, which the role holdfast-hook-author has"`,
        reason: 'Forbidden',
      },
    ],
  });

export const releasePolicyObjects = (): KubernetesObject[] => [
  ...memberPolicy(),
  ...clustersPolicy(),
  ...secretPolicies(),
];
