/** Holdfast, or a server that it needs, is upgraded or goes away for a while. */

import { setTimeout as delay } from 'node:timers/promises';
import { LATEST_RELEASE } from '../../../test/replay/releases.ts';
import { connectToChartAllocator } from '../../devstack/arena/allocator.ts';
import { findContainerProcess } from '../../devstack/real-nodes/processes.ts';
import { backupManifest } from '../../devstack/vm/backups.ts';
import { installCheckout, SYSTEM, tryBrokenImage } from '../installation.ts';
import { LONG_MATCH_MS } from '../load.ts';
import { FLEET } from '../manifests.ts';
import type { RehearsalEvent } from './event.ts';
import { findLeader } from './placement.ts';

const HELM_TIMEOUT_SECONDS = 60;
const TEMPORAL_AWAY_MS = 120_000;
const BUCKET_AWAY_MS = 60_000;

export const upgrade: RehearsalEvent = {
  name: 'upgrade',
  summary: `Holdfast is upgraded from ${LATEST_RELEASE.version}, and the matchmaker moves to the allocator`,
  async run(context) {
    await installCheckout(context);
    context.matches.switchTo(await connectToChartAllocator(context.stack, FLEET));
  },
};

export const brokenUpgrade: RehearsalEvent = {
  name: 'broken-upgrade',
  summary: 'Holdfast is upgraded to an image that does not start, and rolled back after a minute',
  run: (context) => tryBrokenImage(context, HELM_TIMEOUT_SECONDS),
};

export const leaderKilled: RehearsalEvent = {
  name: 'leader-killed',
  summary: 'the leader is killed, so it cannot release its Lease',
  async run(context) {
    process.kill(findContainerProcess(await findLeader(context), 'controller', /node$/).pid, 'SIGKILL');
  },
};

export const temporalAway: RehearsalEvent = {
  name: 'temporal-away',
  summary: 'Temporal is away for two minutes',
  async run({ admin, matches }) {
    (await matches.hold()).endIn(LONG_MATCH_MS);
    await admin.kubectl('scale', 'statefulset/holdfast-temporal', SYSTEM, '--replicas=0');
    await delay(TEMPORAL_AWAY_MS);
    await admin.kubectl('scale', 'statefulset/holdfast-temporal', SYSTEM, '--replicas=1');
  },
};

export const temporalMoves: RehearsalEvent = {
  name: 'temporal-moves',
  summary: 'Temporal is evicted, and starts again on another node',
  async run({ admin }) {
    const { nodeName } = (await admin.get('pod/holdfast-temporal-0', SYSTEM)).spec;
    await admin.kubectl(
      'drain',
      nodeName,
      '--pod-selector=app.kubernetes.io/component=temporal',
      '--delete-emptydir-data',
    );
    await admin.kubectl('wait', 'pod/holdfast-temporal-0', SYSTEM, '--for=create', '--timeout=5m');
    await admin.kubectl('wait', 'pod/holdfast-temporal-0', SYSTEM, '--for=condition=PodScheduled', '--timeout=5m');
    await admin.kubectl('uncordon', nodeName);
  },
};

export const apiServerRestarts: RehearsalEvent = {
  name: 'api-server-restarts',
  summary: 'the only API server restarts',
  run: ({ stack }) => stack.process('kube-apiserver').restart('SIGKILL'),
};

export const bucketAway: RehearsalEvent = {
  name: 'bucket-away',
  summary: 'the bucket is away for a minute, just as a backup begins',
  async run({ s3, developer, guests, signal }) {
    await s3.process.stop();
    try {
      await developer.apply(backupManifest('without-bucket', guests.db.name));
      await delay(BUCKET_AWAY_MS, undefined, { signal });
    } finally {
      // Nothing would stop it again after an interruption.
      if (!signal.aborted) await s3.process.start();
    }
  },
  async findUnsettled({ guests }, endedAt) {
    const lastBackupAt = await guests.readLastBackupTime();
    // Creation times have whole seconds.
    return lastBackupAt > endedAt - BUCKET_AWAY_MS - 5_000 ? undefined : 'no backup has succeeded since';
  },
};
