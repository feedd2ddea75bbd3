/** Checks a bearer token as Kubernetes' own components do. The API server answers a review without storing it. */
import type { KubernetesObject } from '../crds/kubernetes.ts';
import type { KubernetesClient } from './client.ts';
import { apiVersionOf, type ResourceType } from './resource-types.ts';

interface Review extends KubernetesObject {
  spec: object;
  status?: { authenticated?: boolean; user?: { username?: string }; allowed?: boolean };
}

async function review(client: KubernetesClient, group: string, kind: string, spec: object): Promise<Review['status']> {
  const type: ResourceType<Review> = {
    group,
    version: 'v1',
    plural: `${kind.toLowerCase()}s`,
    kind,
    namespaced: false,
  };
  return (await client.create(type, { apiVersion: apiVersionOf(type), kind, metadata: { name: '' }, spec })).status;
}

/** Whether the token's user may get a non-resource URL. @throws ApiError */
export async function reviewToken(
  client: KubernetesClient,
  token: string,
  path: string,
): Promise<'allowed' | 'unauthorized' | 'forbidden'> {
  const identity = await review(client, 'authentication.k8s.io', 'TokenReview', { token });
  if (!identity?.authenticated) return 'unauthorized';
  const { username: user, ...attributes } = identity.user ?? {};
  const spec = { ...attributes, user, nonResourceAttributes: { verb: 'get', path } };
  return (await review(client, 'authorization.k8s.io', 'SubjectAccessReview', spec))?.allowed ? 'allowed' : 'forbidden';
}

/** Whether a user whom somebody else has authenticated may do this. @throws ApiError */
export const reviewAccess = async (
  client: KubernetesClient,
  sender: { user: string; groups?: string[] },
  resourceAttributes: { verb: string; resource: string; namespace: string; name: string },
): Promise<boolean> =>
  (await review(client, 'authorization.k8s.io', 'SubjectAccessReview', { ...sender, resourceAttributes }))?.allowed ===
  true;
