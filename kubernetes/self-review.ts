/** Asks the API server who the client is and what it may do, like `kubectl auth`. */
import type { KubernetesObject } from '../crds/kubernetes.ts';
import type { KubernetesClient } from './client.ts';
import { apiVersionOf, type ResourceType } from './resource-types.ts';

interface SelfSubjectReview extends KubernetesObject {
  status?: { userInfo?: { username?: string } };
}

const selfSubjectReviews: ResourceType<SelfSubjectReview> = {
  group: 'authentication.k8s.io',
  version: 'v1',
  plural: 'selfsubjectreviews',
  kind: 'SelfSubjectReview',
  namespaced: false,
};

/** @throws ApiError */
export async function reviewSelf(client: KubernetesClient): Promise<{ user: string; serverTimeMs: number }> {
  const review = {
    apiVersion: apiVersionOf(selfSubjectReviews),
    kind: selfSubjectReviews.kind,
    metadata: { name: '' },
  };
  const { metadata, status } = await client.create(selfSubjectReviews, review);
  const serverTimeMs = Date.parse(metadata.creationTimestamp ?? '') || Date.now();
  return { user: status?.userInfo?.username ?? '', serverTimeMs };
}

export interface ResourceAttributes {
  verb: string;
  group: string;
  resource: string;
  subresource?: string;
  name?: string;
  namespace?: string;
}

interface SelfSubjectAccessReview extends KubernetesObject {
  spec: { resourceAttributes: ResourceAttributes };
  status?: { allowed: boolean };
}

const selfSubjectAccessReviews: ResourceType<SelfSubjectAccessReview> = {
  group: 'authorization.k8s.io',
  version: 'v1',
  plural: 'selfsubjectaccessreviews',
  kind: 'SelfSubjectAccessReview',
  namespaced: false,
};

/** Like `kubectl auth can-i`. @throws ApiError */
export async function canI(client: KubernetesClient, resourceAttributes: ResourceAttributes): Promise<boolean> {
  const { kind } = selfSubjectAccessReviews;
  const header = { apiVersion: apiVersionOf(selfSubjectAccessReviews), kind, metadata: { name: '' } };
  const review = { ...header, spec: { resourceAttributes } };
  const { status } = await client.create(selfSubjectAccessReviews, review);
  return status?.allowed === true;
}
