/**
 * The leader tells a rollout at once that a canary pod has crashed, because a fleet or a drain may remove the pod before
 * the step ends. A crash that it misses is found then, if the pod is still there.
 */
import type { Client } from '@temporalio/client';
import type { DeploymentPorts } from '../activities/deployment/ports.ts';
import type { Ports } from '../activities/ports.ts';
import type { RolloutKey } from '../activities/rollout/types.ts';
import { getCachedController } from '../activities/workload/kinds.ts';
import { readRecord } from '../core/deployment/rollout-record.ts';
import { formatErrorLine } from '../core/errors.ts';
import { type Crash, findCrash } from '../core/pods/crash.ts';
import { revisionOf } from '../core/pods/predicates.ts';
import { stepsOf } from '../core/rollout/steps-hash.ts';
import { formatLabelSelector } from '../core/util/label-selector.ts';
import { controllerOf, isControlledBy } from '../core/util/ownership.ts';
import type { Pod, PodSpec } from '../crds/kubernetes.ts';
import type { Unsubscribe } from '../kubernetes/listeners.ts';
import { pods } from '../kubernetes/resource-types.ts';
import { ObjectStore } from '../kubernetes/store.ts';
import type { StoreChange } from '../kubernetes/store-reader.ts';
import { WatchGroup } from '../kubernetes/watch-group.ts';
import { rolloutId } from '../workflows/ids.ts';
import { crashed } from '../workflows/messages.ts';
import { startLoop } from './reconcile-loop.ts';
import { ignoreNotFound } from './temporal/errors.ts';

interface Report extends RolloutKey {
  ownerUid: string;
  revision: string;
  crash: Crash;
}

type Watch = (report: (report: Report) => void) => Unsubscribe;

/** Returns the function that ends the leader's term. A signal is repeated until Temporal has it. */
export const reportCrashes = (
  { log }: Pick<Ports, 'log'>,
  temporal: () => Client | undefined,
  watch: Watch,
): (() => void) =>
  startLoop<Report & { uid: string }>({
    log,
    failureMessage: 'failed to report the crash of a canary pod; retrying',
    watch: ({ add }) => [
      watch((report) => add({ ...report, uid: `${report.ownerUid} ${report.revision} ${report.crash.endedAtMs}` })),
    ],
    async reconcile({ kind, namespace, name, revision, crash }) {
      const handle = temporal()?.workflow.getHandle(rolloutId({ kind, namespace, name }));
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
      const crash = stepsOf(workload.spec).length > 0 ? findNewCrash(change) : undefined;
      if (crash === undefined) return;
      const { namespace = '', name, uid = '' } = workload.metadata;
      report({ kind: workload.kind, namespace, name, ownerUid: uid, revision, crash });
    });

/** No cache has the pods of Deployments, so those of each canary get a watch while it runs its steps. */
export const watchCanaryPods =
  ({ client, log, deployments, replicaSets }: DeploymentPorts): Watch =>
  (report) => {
    const group = new WatchGroup(client);
    const byDeployment = new Map<string, { setUid?: string; stop(): Promise<void> }>();
    const sync = (namespace = '', ownerUid = ''): void => {
      const deployment = deployments.in(namespace).getByUid(ownerUid);
      const { to = '', last } = (deployment && readRecord(deployment)) ?? {};
      const set =
        last && last.view.stepIndex < last.view.stepCount ? replicaSets.get({ namespace, name: to }) : undefined;
      if (set?.metadata.uid === byDeployment.get(ownerUid)?.setUid) return;
      void byDeployment.get(ownerUid)?.stop();
      byDeployment.delete(ownerUid);
      if (deployment === undefined || set === undefined) return;
      const store = new ObjectStore<Pod>();
      store.onChange((change) => {
        const crash = isControlledBy(change.object, set.metadata) && findNewCrash(change, set.spec.template.spec);
        if (crash)
          report({ kind: 'Deployment', namespace, name: deployment.metadata.name, ownerUid, revision: to, crash });
      });
      const onWatchError = (error: Error): void =>
        log.warn({ resource: pods.plural, namespace, problem: formatErrorLine(error) }, 'watch failed; retrying');
      const labelSelector = formatLabelSelector(set.spec.selector);
      const { stop } = group.add(pods, store, { namespace, labelSelector, onWatchError });
      byDeployment.set(ownerUid, { setUid: set.metadata.uid, stop });
    };
    const subscriptions = [
      deployments.onChange(({ object: { metadata } }) => sync(metadata.namespace, metadata.uid)),
      replicaSets.onChange(({ object }) => sync(object.metadata.namespace, controllerOf(object)?.uid)),
    ];
    for (const { metadata } of deployments.list()) sync(metadata.namespace, metadata.uid);
    return () => {
      for (const unsubscribe of subscriptions) unsubscribe();
      void group.stop();
    };
  };

function findNewCrash(change: StoreChange<Pod>, spec?: PodSpec): Crash | undefined {
  const crash = findCrash(change.object, spec);
  const isKnown =
    crash && change.kind === 'modified' && findCrash(change.previous, spec)?.endedAtMs === crash.endedAtMs;
  return isKnown ? undefined : crash;
}
