/** One namespace with its workloads, and the edits that a user makes to them. */

import { submitCommand } from '../../../apps/client/commands/submit.ts';
import { MEMBER_VERSION_ANNOTATION } from '../../../core/well-known-keys.ts';
import type { CommandSpec } from '../../../crds/command.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import type { JsonPatchOperation, PatchBody } from '../../../kubernetes/patches.ts';
import { apiVersionOf, namespaces, type ResourceType, releases } from '../../../kubernetes/resource-types.ts';
import { imagePatch } from '../../bench/workloads.ts';
import { StopWaitingError, waitFor } from '../../devstack/wait.ts';
import {
  buildSharedObjects,
  goodImage,
  type Kind,
  type Manifest,
  MEMBER_SORTS,
  RELEASE_NAME,
  SORT_NAMES,
  SORTS,
  type Sort,
} from './mix.ts';
import type { Names } from './names.ts';

export interface Target {
  type: ResourceType;
  namespace: string;
  name: string;
}

export class Tenant {
  readonly namespace: string;
  readonly release: Target;
  readonly #names: Names;
  readonly #stopped: AbortSignal;
  readonly #cluster: KubernetesClient;
  readonly #objects = new Map<Sort | 'shared', Manifest[]>();
  #releaseVersion = 1;
  #imageVersion = 1;

  constructor(cluster: KubernetesClient, names: Names, stopped: AbortSignal) {
    this.#stopped = stopped;
    this.namespace = names.create('team');
    this.release = { type: releases, namespace: this.namespace, name: RELEASE_NAME };
    this.#names = names;
    this.#cluster = cluster;
  }

  async create(origin: string): Promise<void> {
    await this.#apply({ type: namespaces, metadata: { name: this.namespace } });
    await this.#add('shared', buildSharedObjects(origin));
    for (const sort of SORT_NAMES) await this.replace(sort);
  }

  workload(sort: Sort): Target {
    const manifest = this.#objects.get(sort)?.at(-1);
    if (manifest === undefined) throw new Error(`${this.namespace} has no ${sort} workload now`);
    return { type: manifest.type, namespace: this.namespace, name: manifest.metadata.name };
  }

  /** Deletes the workload of this sort, and creates another under a new name. */
  async replace(sort: Sort): Promise<void> {
    const old = this.#objects.get(sort) ?? [];
    await this.#add(sort, SORTS[sort](this.#names.create(sort), this.#releaseVersion));
    for (const manifest of old.toReversed()) await this.#delete(manifest);
  }

  async deleteNamespace(): Promise<void> {
    await this.#delete({ type: namespaces, metadata: { name: this.namespace } });
    for (const sort of SORT_NAMES) this.#names.markDeleted(this.workload(sort).name);
  }

  /** Keeps the namespace, whose deletion would hide what the workloads leave behind. */
  async deleteObjects(): Promise<void> {
    for (const manifest of [...this.#objects.values()].flat().toReversed()) await this.#delete(manifest);
  }

  async patchSpec(target: Target, spec: object): Promise<void> {
    await this.#cluster.patch(target.type, target, { kind: 'merge', body: { spec } as PatchBody });
  }

  /** Defaults to a good image that the workload has never had. */
  async setImage(
    target: Target,
    image = goodImage(++this.#imageVersion),
    more: JsonPatchOperation[] = [],
  ): Promise<void> {
    await this.#cluster.patch(target.type, target, { kind: 'json', operations: [...imagePatch(image), ...more] });
  }

  /** Gives the Release and its members the next version. */
  async startRelease(image?: string): Promise<void> {
    const version = String(++this.#releaseVersion);
    const path = `/metadata/annotations/${MEMBER_VERSION_ANNOTATION.replace('/', '~1')}`;
    for (const sort of MEMBER_SORTS)
      await this.setImage(this.workload(sort), image, [{ op: 'add', path, value: version }]);
    await this.patchSpec(this.release, { version });
  }

  /** @throws UserFacingError if the Command is rejected. */
  async command({ type, name }: Target, verb: CommandSpec['verb']): Promise<void> {
    const target = { kind: type.kind as Kind, name };
    await submitCommand(this.#cluster, { namespace: this.namespace, target, verb });
  }

  /** Repeats a write through an outage, so that the number of workloads stays the same. */
  async #insist(what: string, write: () => Promise<unknown>): Promise<void> {
    const attempt = async (): Promise<true> => {
      if (this.#stopped.aborted) throw new StopWaitingError('the soak has stopped');
      await write();
      return true;
    };
    await waitFor(attempt, { what, intervalMs: 2_000 });
  }

  async #add(key: Sort | 'shared', manifests: Manifest[]): Promise<void> {
    this.#objects.set(key, manifests);
    for (const manifest of manifests) await this.#apply(manifest);
  }

  async #apply({ type, metadata, ...content }: Manifest): Promise<void> {
    const namespace = type.namespaced ? this.namespace : undefined;
    const object = {
      ...content,
      apiVersion: apiVersionOf(type),
      kind: type.kind,
      metadata: { ...metadata, namespace },
    };
    await this.#insist(`creation of ${type.kind} ${metadata.name}`, () =>
      this.#cluster.create(type, object as KubernetesObject).catch((error: unknown) => {
        if (!isApiError(error, 'alreadyExists')) throw error;
      }),
    );
  }

  async #delete({ type, metadata: { name } }: Manifest): Promise<void> {
    await this.#insist(`deletion of ${type.kind} ${name}`, () =>
      this.#cluster
        .delete(type, { namespace: this.namespace, name }, { propagationPolicy: 'Background' })
        .catch((error: unknown) => {
          if (!isApiError(error, 'notFound')) throw error;
        }),
    );
    this.#names.markDeleted(name);
  }
}
