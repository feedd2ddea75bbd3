/**
 * A Lease that names the only version of a pod on which an ID may be claimed, or the only epoch of a joined pod. It keeps an ID
 * off a second pod, which no precondition of a pod can. A Lease without an ID does the same for the start of a world. See docs/adr/0059-allocator.md.
 */
import { createHash } from 'node:crypto';
import { epochOf } from '../../../core/claims/allocation-log.ts';
import { isClaimed } from '../../../core/claims/claim.ts';
import { findOpenClaim } from '../../../core/claims/matches.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError, isOutcomeUnknown } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { apiVersionOf, type Lease, leases } from '../../../kubernetes/resource-types.ts';
import { compareResourceVersions } from '../../../kubernetes/resource-versions.ts';
import type { NamespaceReader } from '../../../kubernetes/store-reader.ts';

export interface IntentPorts {
  client: Pick<KubernetesClient, 'get' | 'create' | 'patch' | 'list' | 'delete'>;
  leaseNamespace: string;
}

interface Target {
  namespace: string;
  name: string;
  uid: string;
  resourceVersion: string;
  epoch?: string;
}

const INTENT_LABEL = 'holdfast.dev/claim-intent';
/** `namespace/name/uid/resourceVersion`, and `/epoch` if the pod has one. The ID is the Lease's holder. */
const TARGET_ANNOTATION = 'holdfast.dev/claim-target';
const MAX_UNANSWERED = 4;
const SWEEP_REQUESTS = 4;

function targetOf({ metadata }: Lease): Target {
  const [namespace = '', name = '', uid = '', resourceVersion = '', epoch] =
    metadata.annotations?.[TARGET_ANNOTATION]?.split('/') ?? [];
  return { namespace, name, uid, resourceVersion, epoch };
}

/** Whether a patch for the target could still apply. `pod` must not be older than the target. */
export const isAtTarget = (pod: Pod | undefined, { uid, resourceVersion, epoch }: Target): boolean =>
  pod?.metadata.uid === uid &&
  (pod.metadata.resourceVersion === resourceVersion || (epoch !== undefined && epochOf(pod) === epoch));

/** What one request knows about the Lease of its ID. */
export class Intent {
  readonly #ports: IntentPorts;
  readonly #id: string | undefined;
  readonly #ref: { namespace: string; name: string };
  #lease: Lease | undefined;
  /** Whether the target's patch could still apply, as after a webhook has refused or undone it. */
  #isBinding = false;
  #unanswered = 0;

  /** `key` is a claim's ID, or the labels of a world. */
  constructor(ports: IntentPorts, namespace: string, key: string | Record<string, string>) {
    const id = typeof key === 'string' ? key : canonicalJson(key);
    this.#ports = ports;
    this.#id = typeof key === 'string' ? key : undefined;
    const hash = createHash('sha256').update(`${namespace}/${id}`).digest('hex');
    this.#ref = { namespace: ports.leaseNamespace, name: `claim-${hash.slice(0, 40)}` };
  }

  /** Returns where the ID has been claimed, or is about to be. */
  async read(): Promise<Target | undefined> {
    this.#lease = await findObject(this.#ports.client, leases, this.#ref);
    this.#isBinding = this.#lease !== undefined;
    return this.#lease && targetOf(this.#lease);
  }

  /** Takes the target's pod, which lacks the claim. Once that has left the target, it can never get the claim by this Lease. */
  recordMiss(pod: Pod | undefined): void {
    this.#isBinding = this.#lease !== undefined && isAtTarget(pod, targetOf(this.#lease));
  }

  isAt(pod: Pod): boolean {
    return this.#lease !== undefined && isAtTarget(pod, targetOf(this.#lease));
  }

  /** Whether the ID may join this pod, and no other. The Lease outlasts a conflict then, and is written only once. */
  binds(pod: Pod): boolean {
    return this.#isBinding && epochOf(pod) !== undefined && this.isAt(pod);
  }

  /** Returns true if the claim may be sent for this version. Otherwise `read` tells what to do. */
  async moveTo(pod: Pod): Promise<boolean> {
    if (this.#isBinding) return this.binds(pod);
    const { namespace, name, uid, resourceVersion } = pod.metadata;
    const annotations = {
      [TARGET_ANNOTATION]: [namespace, name, uid, resourceVersion, epochOf(pod) ?? []].flat().join('/'),
    };
    try {
      this.#lease = await (this.#lease === undefined
        ? this.#create(annotations)
        : this.#update(this.#lease, annotations));
      this.#isBinding = true;
      return true;
    } catch (error) {
      const isLeaseOutdated =
        isApiError(error, 'alreadyExists', 'conflict') || (this.#lease && isApiError(error, 'notFound'));
      if (isLeaseOutdated || (isOutcomeUnknown(error) && ++this.#unanswered < MAX_UNANSWERED)) return false;
      throw error;
    }
  }

  #create(annotations: Record<string, string>): Promise<Lease> {
    return this.#ports.client.create(leases, {
      apiVersion: apiVersionOf(leases),
      kind: leases.kind,
      metadata: { ...this.#ref, labels: { [INTENT_LABEL]: 'true' }, annotations },
      spec: { holderIdentity: this.#id },
    });
  }

  #update({ metadata: { resourceVersion = '' } }: Lease, annotations: Record<string, string>): Promise<Lease> {
    const body = { metadata: { resourceVersion, annotations } };
    return this.#ports.client.patch(leases, this.#ref, { kind: 'merge', body });
  }
}

type PodCache = { in(namespace: string): Pick<NamespaceReader<Pod>, 'getByUid' | 'hasReached'> };

/** The cache may lag: a pod that lacks the claim once it has left the target cannot get it by this Lease. */
function isSpent(lease: Lease, cacheOf: (namespace: string) => PodCache | undefined): boolean {
  const { namespace, uid, resourceVersion } = targetOf(lease);
  const cache = cacheOf(namespace)?.in(namespace);
  if (cache === undefined || !/^\d+$/.test(resourceVersion) || !cache.hasReached(resourceVersion)) return false;
  const pod = cache.getByUid(uid);
  if (pod === undefined) return true;
  const hasChanged =
    compareResourceVersions(pod.metadata.resourceVersion ?? '0', resourceVersion) > 0 &&
    !isAtTarget(pod, targetOf(lease));
  const id = lease.spec?.holderIdentity;
  return hasChanged && !(id ? findOpenClaim(pod, id) : isClaimed(pod));
}

/** Deletes the Leases of claims that have ended or were never made. Several replicas may do so at once. */
export async function sweepIntents(
  { client, leaseNamespace }: IntentPorts,
  cacheOf: (namespace: string) => PodCache | undefined,
  signal?: AbortSignal,
): Promise<void> {
  const { items } = await client.list(leases, { namespace: leaseNamespace, labelSelector: INTENT_LABEL, signal });
  const spent = items.filter((lease) => isSpent(lease, cacheOf));
  // Each request takes the next Lease, so that the sweep keeps up with claims that are made in parallel.
  const deleteNext = async (): Promise<void> => {
    for (let lease = spent.pop(); lease !== undefined; lease = spent.pop()) {
      const { namespace, name, uid, resourceVersion } = lease.metadata;
      await client.delete(leases, { namespace, name }, { uid, resourceVersion, signal }).catch((error: unknown) => {
        if (!isApiError(error, 'notFound', 'conflict')) throw error;
      });
    }
  };
  await Promise.all(Array.from({ length: SWEEP_REQUESTS }, deleteNext));
}
