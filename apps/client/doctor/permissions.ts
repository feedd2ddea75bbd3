/** Asks the API server whether the controller's ServiceAccount has each permission that `holdfast install` grants. */
import pLimit from 'p-limit';
import { BCS_LOCKS, CLUSTER_RESOURCES } from '../../../core/installation/confinement.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { Role } from '../../../kubernetes/resource-types.ts';
import type { ResourceAttributes as Permission } from '../../../kubernetes/self-review.ts';
import { type DoctorContext, expectedOfKind } from './context.ts';
import { type Finding, listSome, ok, problem } from './findings.ts';
import { CONTROLLER_ACCOUNT, describeReinstall, type RoleBinding } from './installation.ts';
import { builtIn } from './resources.ts';

/** The chart's `hookSecrets: false` withholds these roles' rules for Secrets on purpose. */
const OPTIONAL_SECRETS = ['holdfast', 'holdfast-protection', 'holdfast-backups'];

const CONCURRENCY = 8;

interface AccessReview extends KubernetesObject {
  spec: { user: string; groups: string[]; resourceAttributes: Permission };
  status?: { allowed: boolean };
}

/** The API server answers a review without storing it. */
const accessReviews = builtIn<AccessReview>('authorization.k8s.io', 'SubjectAccessReview');

/** The check `namespaces` reports the listed ones that are `gone`. */
export async function checkPermissions(context: DoctorContext, gone: string[]): Promise<Finding[]> {
  const { client, installation } = context;
  const user = `system:serviceaccount:${installation.namespace}:${CONTROLLER_ACCOUNT}`;
  const groups = ['system:authenticated', 'system:serviceaccounts', `system:serviceaccounts:${installation.namespace}`];
  const review = async (resourceAttributes: Permission): Promise<Permission[]> => {
    const request = { metadata: { name: '' }, spec: { user, groups, resourceAttributes } };
    return (await client.create<AccessReview>(accessReviews, request)).status?.allowed ? [] : [resourceAttributes];
  };
  const existing = installation.namespaces?.filter((name) => !gone.includes(name));
  const [first, ...rest] = confine(listPermissions(context), existing);
  // One review goes first, so that a user who may not send any is refused only once.
  const denied = [...(await review(first!)), ...(await pLimit(CONCURRENCY).map(rest, review)).flat()];
  if (denied.length === 0) return [ok(`${user} has the permissions that it needs`)];
  const byPlace = Map.groupBy(denied, ({ namespace }) =>
    installation.namespaces && namespace ? ` in the namespace ${namespace}` : '',
  );
  return [...byPlace].map(([place, permissions]) =>
    problem(
      `${user} may not ${listSome([...new Set(permissions.map(describe))])}${place}`,
      describeReinstall(installation),
    ),
  );
}

function listPermissions(context: DoctorContext): Permission[] {
  const roles = ['ClusterRoleBinding', 'RoleBinding']
    .flatMap((kind) => expectedOfKind<RoleBinding>(context, kind))
    .filter(({ subjects }) => subjects?.some(({ name }) => name === CONTROLLER_ACCOUNT))
    .flatMap(({ roleRef }) =>
      expectedOfKind<Role>(context, roleRef.kind).filter(({ metadata }) => metadata.name === roleRef.name),
    );
  return roles.flatMap((role) =>
    expand(role, role.kind === 'Role' ? context.installation.namespace : undefined).filter(
      ({ resource }) => resource !== 'secrets' || !OPTIONAL_SECRETS.includes(role.metadata.name),
    ),
  );
}

/** With a list of namespaces, what has a namespace is needed in each of them, and the locks of BCS are optional. */
function confine(permissions: Permission[], namespaces: string[] | undefined): Permission[] {
  if (namespaces === undefined) return permissions;
  return permissions
    .filter(({ name = '' }) => !BCS_LOCKS.names.includes(name))
    .flatMap((permission) =>
      permission.namespace !== undefined || CLUSTER_RESOURCES.includes(permission.resource)
        ? [permission]
        : namespaces.map((namespace) => ({ ...permission, namespace })),
    );
}

const expand = ({ rules = [] }: Role, namespace: string | undefined): Permission[] =>
  rules.flatMap(({ apiGroups = [], resources = [], resourceNames = [undefined], verbs }) =>
    apiGroups.flatMap((group) =>
      resources.flatMap((path) => {
        const [resource = '', subresource] = path.split('/');
        return resourceNames.flatMap((name) =>
          verbs.map((verb) => ({ verb, group, resource, subresource, name, namespace })),
        );
      }),
    ),
  );

const describe = ({ verb, resource, subresource, name }: Permission): string =>
  `${verb} ${resource}${subresource ? `/${subresource}` : ''}${name ? ` ${name}` : ''}`;
