/** Registers Releases. */
import { namespaceIndex } from '../../activities/ports.ts';
import { createReleaseActivities } from '../../activities/release/activities.ts';
import { connect, keyOf, type ReleasePorts } from '../../activities/release/ports.ts';
import { restoreBareFields } from '../../core/release/bare-fields.ts';
import type { Release } from '../../crds/release/release.ts';
import { pause } from '../../kubernetes/deadline.ts';
import { releases } from '../../kubernetes/resource-types.ts';
import { RELEASE_QUEUE } from '../../workflows/queues.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { fillOnceInstalled } from '../optional-resource.ts';
import { withRejectedStatusEvents } from '../rejected-status.ts';
import { createReleaseController } from './controller.ts';
import { setUpMemberClusters } from './member-clusters.ts';
import { exposeReleaseMetrics } from './metrics.ts';

const KEEP_ALIVE_MS = 30_000;

export function setUpReleases(context: FeatureContext): Feature {
  const { caches } = context;
  const store = caches.createStore<Release>({ indexes: namespaceIndex, trim: restoreBareFields });
  const memberClusters = setUpMemberClusters(context);
  const ports = { ...withRejectedStatusEvents(context.ports), releases: store, memberClusters };
  exposeReleaseMetrics(ports.metrics.registry, ports.metrics.mode, store);
  const watchReleases = fillOnceInstalled(context, releases, store);
  return {
    loops: [watchReleases, (signal) => keepConnected(ports, signal)],
    workers: () => [{ taskQueue: RELEASE_QUEUE, activities: createReleaseActivities(ports) }],
    controllers: () => [createReleaseController(ports)],
  };
}

/** Any replica may get the next activity, so each keeps the caches of all members. */
async function keepConnected(ports: ReleasePorts, signal: AbortSignal): Promise<void> {
  const touch = (release: Release): void => void connect(ports, keyOf(release).namespace, release.spec.clusters);
  const unsubscribe = ports.releases.onChange(({ object }) => touch(object));
  while (!signal.aborted) {
    ports.releases.list().forEach(touch);
    await pause(KEEP_ALIVE_MS, signal);
  }
  unsubscribe();
}
