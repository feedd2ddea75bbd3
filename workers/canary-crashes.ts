/**
 * The leader tells a rollout at once that a canary pod has crashed, because a fleet or a drain may remove the pod before
 * the step ends. A crash that it misses is found then, if the pod is still there.
 */
import type { Client } from '@temporalio/client';
import type { DeploymentPorts } from '../activities/deployment/ports.ts';
import type { Ports } from '../activities/ports.ts';
import { readCrash } from '../activities/rollout/read-evidence.ts';
import type { RolloutKey } from '../activities/rollout/types.ts';
import { getCachedController } from '../activities/workload/kinds.ts';
import { readRecord } from '../core/deployment/rollout-record.ts';
import { type Crash, findCrash } from '../core/pods/crash.ts';
import { revisionOf } from '../core/pods/predicates.ts';
import { stepsOf } from '../core/rollout/steps-hash.ts';
import { controllerOf } from '../core/util/ownership.ts';
import type { Unsubscribe } from '../kubernetes/listeners.ts';
import { rolloutId } from '../workflows/ids.ts';
import { crashed } from '../workflows/messages.ts';
import { startLoop } from './reconcile-loop.ts';
import { ignoreNotFound } from './temporal/errors.ts';

/** Without `crash`, the revision's pods have to be listed. */
interface Report extends RolloutKey {
  ownerUid: string;
  revision: string;
  crash?: Crash;
}

type Watch = (report: (report: Report) => void) => Unsubscribe;

/** Returns the function that ends the leader's term. A signal is repeated until Temporal has it. */
export const reportCrashes = (
  { client, log }: Pick<Ports, 'client' | 'log'>,
  temporal: () => Client | undefined,
  watch: Watch,
): (() => void) =>
  startLoop<Report & { uid: string }>({
    log,
    failureMessage: 'failed to report the crash of a canary pod; retrying',
    watch: ({ add }) => [
      watch((report) => add({ ...report, uid: `${report.ownerUid} ${report.revision} ${report.crash?.endedAtMs}` })),
    ],
    async reconcile({ kind, namespace, name, ownerUid: uid, revision, crash: known }, signal) {
      const key = { kind, namespace, name };
      const crash = known ?? (await readCrash({ client }, { key, uid, revision }, signal));
      if (crash === undefined) return;
      const handle = temporal()?.workflow.getHandle(rolloutId(key));
      if (handle === undefined) throw new Error('Temporal is not connected yet');
      await ignoreNotFound(handle.signal(crashed, { revision, ...crash }));
    },
  });

export const watchGamePods =
  ({ stores }: Ports): Watch =>
  (report) =>
    stores.pods.onChange((change) => {
      const workload = getCachedController(stores, change.object);
      const revision = revisionOf(change.object);
      if (workload === undefined || revision === workload.status?.currentRevision) return;
      const crash = stepsOf(workload.spec).length > 0 ? findCrash(change.object) : undefined;
      if (crash === undefined) return;
      if (change.kind === 'modified' && findCrash(change.previous)?.endedAtMs === crash.endedAtMs) return;
      const { namespace = '', name, uid = '' } = workload.metadata;
      report({ kind: workload.kind, namespace, name, ownerUid: uid, revision, crash });
    });

/** No cache has the pods of Deployments, but a crash changes the number of ready ones. */
export const watchReplicaSets =
  ({ deployments, replicaSets }: DeploymentPorts): Watch =>
  (report) =>
    replicaSets.onChange((change) => {
      const { metadata, status } = change.object;
      if (change.kind !== 'modified' || status?.readyReplicas === change.previous.status?.readyReplicas) return;
      const { namespace = '', name: revision } = metadata;
      const { uid = '', name = '' } = controllerOf(change.object) ?? {};
      const deployment = deployments.in(namespace).getByUid(uid);
      const { to, last } = (deployment && readRecord(deployment)) ?? {};
      if (to === revision && last !== undefined && last.view.stepIndex < last.view.stepCount)
        report({ kind: 'Deployment', namespace, name, ownerUid: uid, revision });
    });
