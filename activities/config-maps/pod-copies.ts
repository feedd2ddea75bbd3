/** Creates and rewrites a pod's own copies of its ConfigMaps. See docs/write-protocol.md. */

import { buildCopy, COPY_LABEL, listOwnCopies, snapshotName } from '../../core/config-maps/copies.ts';
import { slotsOf } from '../../core/config-maps/template.ts';
import { buildFence } from '../../core/pods/in-place/patches.ts';
import { revisionOf } from '../../core/pods/predicates.ts';
import { shortHash } from '../../core/util/hash.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ConfigMap, Pod, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { configMaps, pods } from '../../kubernetes/resource-types.ts';
import { classifyWriteError, type WriteOutcome } from '../pods/write-outcome.ts';
import { createPod, type WriteTools } from '../pods/writes.ts';
import type { Ports } from '../ports.ts';
import { findContent } from './snapshots.ts';

/** The outcome of the pod's move, or undefined if that can go on. */
type Failure = WriteOutcome | undefined;

const UNSENT: WriteOutcome = { result: 'moved', isUnsent: true };

/** A copy's write that commits late is harmless, so it is never an unknown outcome. */
async function forEachCopy(
  { client, fence }: WriteTools,
  { pod, template, slots }: { pod: Pod; template: PodTemplateSpec; slots?: number[] },
  write: (name: string, snapshot: ConfigMap) => Promise<Failure>,
): Promise<Failure> {
  const contents = slotsOf(template);
  const copies = [...listOwnCopies(pod)].filter(([slot]) => contents.has(slot) && (slots?.includes(slot) ?? true));
  for (const [slot, name] of copies) {
    const { configMap, hash = '' } = contents.get(slot)!;
    const refuse = (cause: string): Failure => ({
      result: 'refused',
      message: `The copy of ConfigMap ${configMap} cannot be written: ${cause}`,
    });
    try {
      const snapshot = await findContent(client, { ...pod.metadata, name: snapshotName(hash) }, hash);
      if (snapshot === undefined) return refuse(`its snapshot ${snapshotName(hash)} was deleted`);
      const failure = fence.isOpen(false) ? await write(name, snapshot) : UNSENT;
      if (failure !== undefined) return failure;
    } catch (error) {
      const failure = classifyWriteError(error);
      return 'message' in failure ? refuse(failure.message) : UNSENT;
    }
  }
  return undefined;
}

const createOwnCopies = (
  tools: WriteTools,
  pod: Pod,
  template: PodTemplateSpec,
  owner: GameWorkload,
): Promise<Failure> =>
  forEachCopy(tools, { pod, template }, async (name, snapshot) => {
    await tools.client.create(configMaps, buildCopy('pod', name, snapshot, owner));
    return undefined;
  });

/** For a pod that was not created. Left to the leader's sweep, the copies of repeated attempts could fill a quota. */
async function discardOwnCopies({ client }: WriteTools, pod: Pod): Promise<void> {
  for (const name of listOwnCopies(pod).values())
    await client.delete(configMaps, { namespace: pod.metadata.namespace, name }).catch((error: unknown) => {
      if (!isApiError(error)) throw error;
    });
}

/**
 * If a copy is refused, as by a quota, the pod uses the snapshots. That is better than no pod.
 * Slow writes of the copies can outlast the plan, so the next round of the attempt finds them in `copyIds`.
 */
export async function createWithOwnCopies(
  { tools, ports, copyIds }: { tools: WriteTools; ports: Pick<Ports, 'newSeed' | 'log'>; copyIds: Map<string, string> },
  build: (copyId?: string) => Pod,
  template: PodTemplateSpec,
  owner: GameWorkload,
): Promise<WriteOutcome> {
  const plain = build();
  const key = `${plain.metadata.name}/${revisionOf(plain)}`;
  const copyId = copyIds.get(key) ?? shortHash(ports.newSeed());
  const pod = build(copyId);
  const failure = copyIds.has(key) ? undefined : await createOwnCopies(tools, pod, template, owner);
  if (failure === undefined) copyIds.set(key, copyId);
  const outcome = failure ?? (await createPod(tools, pod));
  if (outcome.result === 'refused') await discardOwnCopies(tools, pod);
  if (failure?.result !== 'refused') return outcome;
  const { namespace, name } = pod.metadata;
  ports.log.warn({ namespace, pod: name, problem: failure.message }, 'creating a pod without its own ConfigMaps');
  return await createPod(tools, plain);
}

const replacing = (old: object = {}, values: object = {}): object => ({
  ...Object.fromEntries(Object.keys(old).map((key) => [key, null])),
  ...values,
});

/**
 * Writes the template's content for this version of the pod. The pod is read after the copy, and each update changes the copy's
 * resourceVersion even if the content stays. So a slow or delayed write cannot undo that of a later update.
 */
export const rewriteOwnCopies = (
  tools: WriteTools,
  pod: Pod,
  template: PodTemplateSpec,
  slots: number[],
): Promise<Failure> =>
  forEachCopy(tools, { pod, template, slots }, async (name, snapshot) => {
    const { client } = tools;
    const { namespace, resourceVersion } = pod.metadata;
    const copy = await findObject(client, configMaps, { namespace, name });
    const current = await client.get(pods, pod.metadata);
    if (current.metadata.resourceVersion !== resourceVersion) return { result: 'moved', pod: current };
    if (copy?.metadata.labels?.[COPY_LABEL] !== 'pod')
      return { result: 'refused', message: `ConfigMap ${name} is missing, or lacks the label ${COPY_LABEL}` };
    const patch = mergePatch(copy.metadata, {
      metadata: { annotations: buildFence(resourceVersion ?? '') },
      data: replacing(copy.data, snapshot.data),
      binaryData: replacing(copy.binaryData, snapshot.binaryData),
    });
    await client.patch(configMaps, copy.metadata, patch);
    return undefined;
  });
