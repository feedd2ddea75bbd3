/** Reads and writes the progress of an ImageLoader. */
import { isActive } from '../../core/pods/predicates.ts';
import {
  buildLoaderJob,
  buildLoaderStatus,
  isLoaderFinished,
  readLoaderProgress,
} from '../../core/prewarm/image-loader.ts';
import { PULL_POD_KEY } from '../../core/prewarm/pull-pod.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { equalStatus } from '../../core/workload/status/status.ts';
import type { ImageLoader } from '../../crds/image-loader.ts';
import { imageLoaders, pods } from '../../kubernetes/resource-types.ts';
import { FENCE_WAIT_MS } from '../workload/store-fence.ts';
import type { PrewarmPorts, StoredJob } from './ports.ts';
import type { PrewarmKey } from './types.ts';

/** `spec.podSelector` can match pods that are not cached, so the returned function lists them once per generation. */
export function createLoaderJobReader(
  ports: PrewarmPorts,
  key: PrewarmKey,
  signal: AbortSignal,
): () => Promise<StoredJob | undefined> {
  let listed: { version: string; nodes: string[] } | undefined;
  return async () => {
    const loader = ports.imageLoaders.get(key);
    if (loader === undefined || isLoaderFinished(loader)) return undefined;
    const version = `${loader.metadata.uid}/${loader.metadata.generation}`;
    if (listed?.version !== version) listed = { version, nodes: await listPodNodes(ports, loader, signal) };
    const job = buildLoaderJob(loader, ports.stores.nodes.list(), listed.nodes);
    return {
      subject: loader,
      job,
      progress: readLoaderProgress(loader),
      async save(next) {
        const status = buildLoaderStatus(loader, job, next, ports.nowMs());
        if (equalStatus(loader.status, status)) return;
        const { metadata } = await ports.client.replaceStatus(imageLoaders, { ...loader, status }, { signal });
        await ports.imageLoaders.whenReached(metadata.resourceVersion ?? '0', { timeoutMs: FENCE_WAIT_MS, signal });
      },
    };
  };
}

async function listPodNodes(
  { client }: PrewarmPorts,
  { metadata: { namespace }, spec }: ImageLoader,
  signal: AbortSignal,
): Promise<string[]> {
  if (spec.podSelector === undefined) return [];
  const labelSelector = [formatLabelSelector(spec.podSelector), `!${PULL_POD_KEY}`].filter(Boolean).join();
  const { items } = await client.list(pods, { namespace, labelSelector, signal });
  return items.filter(isActive).flatMap((pod) => pod.spec.nodeName ?? []);
}
