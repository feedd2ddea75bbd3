/** Wakes the workflow of a Release only if its plan has something to do, so that a waiting release adds no history. */
import { keyOf, type ReleasePorts, readInput } from '../../activities/release/ports.ts';
import type { ReleaseArgs } from '../../activities/release/types.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { startCursor } from '../../core/release/notes.ts';
import { hasActions, planRelease } from '../../core/release/planner.ts';
import { controllerOf } from '../../core/util/ownership.ts';
import { RELEASE } from '../../crds/api.ts';
import type { Release, ReleaseCluster } from '../../crds/release/release.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import { releaseId } from '../../workflows/ids.ts';
import { buildWake, type Controller } from '../dispatch/controller.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import type { EventQueue } from '../dispatch/work-queue.ts';
import { WorkflowIds } from '../dispatch/workflow-ids.ts';
import { startLoop } from '../reconcile-loop.ts';
import { ScanCounter } from '../repeated-scan.ts';

const IDS = new WorkflowIds([RELEASE.kind], releaseId);
/** Collects the changes of members that finish together. */
const CHECK_DELAY_MS = 50;
const REQUEST_INTERVAL_MS = 100;
/** Finds what time alone changes, and status changes that are not urgent. */
const SCAN_INTERVAL_MS = 2_000;
/** Nothing says when a deleted Release has told its members, so the latest ones are remembered. */
export const MAX_DELETED_RELEASES = 1_000;

const idOf = ({ metadata }: Release): string => releaseId(metadata);

export function createReleaseController(ports: ReleasePorts): Controller {
  /** The other clusters of deleted Releases, by workflow ID. */
  const deleted = new Map<string, ReleaseCluster[]>();
  return {
    workflow: {
      type: 'release',
      ids: IDS,
      // A deleted Release gets a workflow too, because its members must be told even if the last run was terminated.
      start({ namespace, name }, { key, reason }) {
        const release = ports.releases.get({ namespace, name });
        const clusters = (release ? release.spec.clusters : deleted.get(key)) ?? [];
        const cursor = release && startCursor(release.status ?? {}, ports.nowMs());
        const args: ReleaseArgs = { key: { namespace, name }, clusters, cursor };
        const summary = `Release ${namespace}/${name}`;
        return { args: [args], wake: buildWake(release, reason), summary, workload: key };
      },
    },
    watch: (queue) => [
      ports.releases.onChange(({ kind, object }) => {
        if (kind === 'deleted' && object.spec.clusters) deleted.set(idOf(object), object.spec.clusters);
        else deleted.delete(idOf(object));
        if (deleted.size > MAX_DELETED_RELEASES) deleted.delete(deleted.keys().next().value ?? '');
      }),
      watchReleases(ports, queue),
      watchMembers(ports, queue),
    ],
    expectedIds: () => ports.releases.list().map(idOf),
    scans: [{ everyMs: SCAN_INTERVAL_MS, find: createScan(ports) }],
    requestIntervalMs: REQUEST_INTERVAL_MS,
  };
}

/** `report`: only counts or messages differ. */
function findWork(ports: ReleasePorts, release: Release): 'urgent' | 'report' | undefined {
  if (release.metadata.deletionTimestamp !== undefined) return undefined;
  try {
    const plan = planRelease(readInput(ports, release));
    if (hasActions(plan) || plan.events.length > 0) return 'urgent';
    // Until this is stored, `holdfast status` and GitOps tools take the release for done.
    if (release.status?.phase === 'Completed' && plan.status.phase !== 'Completed') return 'urgent';
    return plan.isChanged ? 'report' : undefined;
  } catch (error) {
    ports.log.warn({ ...keyOf(release), problem: formatErrorLine(error) }, 'failed to check a Release');
    return undefined;
  }
}

/** A report waits for the second scan that finds it, because each edit of a member changes the counts for a moment. */
function createScan(ports: ReleasePorts): () => string[] {
  const reports = new ScanCounter();
  return () => {
    const found = ports.releases.list().map((release) => ({ id: idOf(release), work: findWork(ports, release) }));
    reports.record(found.filter(({ work }) => work === 'report').map(({ id }) => id));
    const due = found.filter(({ id, work }) => work === 'urgent' || (work === 'report' && reports.get(id) % 2 === 0));
    return due.map(({ id }) => id);
  };
}

const watchReleases = (ports: ReleasePorts, queue: EventQueue): Unsubscribe =>
  ports.releases.onChange((change) => {
    const id = idOf(change.object);
    if (hasChanged(change, ({ metadata }) => `${metadata.uid} ${metadata.generation} ${metadata.deletionTimestamp}`))
      queue.enqueue(id, change.kind, 'object');
    if (change.kind === 'deleted') queue.forget(id);
  });

/** The loop's keys are the namespaces of Releases. */
const watchMembers = (ports: ReleasePorts, queue: EventQueue): Unsubscribe =>
  startLoop({
    log: ports.log,
    failureMessage: 'failed to check the Releases of a namespace',
    watch({ addAfter }) {
      const checkSoon = (namespace = ''): void => addAfter({ name: namespace }, CHECK_DELAY_MS);
      return [
        ports.memberClusters.onChange(checkSoon),
        ports.stores.hookRuns.onChange(({ object }) => {
          if (controllerOf(object)?.kind === RELEASE.kind) checkSoon(object.metadata.namespace);
        }),
      ];
    },
    reconcile({ name: namespace }) {
      for (const release of ports.releases.in(namespace).list())
        if (findWork(ports, release) === 'urgent') queue.enqueue(idOf(release), 'members', 'object');
    },
  });
