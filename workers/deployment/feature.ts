/** Registers apps/v1 Deployments. */

import type { Client } from '@temporalio/client';
import { Gauge, type Registry } from 'prom-client';
import { createDeploymentActivities } from '../../activities/deployment/activities.ts';
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import type { RolloutClientPorts } from '../../activities/deployment/rollout-client.ts';
import { controllerIndex, ownerIndexes, uidIndex } from '../../activities/ports.ts';
import { createChangeReader, templatesOfReplicaSets } from '../../activities/rollout/read-change.ts';
import { readRecord } from '../../core/deployment/rollout-record.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { isPausedByRelease } from '../../core/rollout/release-gate.ts';
import { REPLICA_SET_POLICY } from '../../crds/api.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { deployments, imageLoaders, replicaSets } from '../../kubernetes/resource-types.ts';
import { rolloutId } from '../../workflows/ids.ts';
import { DEPLOYMENT_QUEUE } from '../../workflows/queues.ts';
import { reportCrashes, watchCanaryPods } from '../canary-crashes.ts';
import { warnAboutDeploymentConfig } from '../config-maps/warnings.ts';
import type { Feature, FeatureContext, FeaturePorts } from '../feature.ts';
import { PolicyCheck } from '../policy-check.ts';
import { scanDeploymentRollouts } from '../rebuild/deployment-scan.ts';
import { runLoop } from '../reconcile-loop.ts';
import { onEveryReplica, onLeader, type Task } from '../tasks.ts';
import { ignoreNotFound } from '../temporal/errors.ts';
import { createRolloutRuns } from '../temporal/rollout-runs.ts';
import { controllerKey, trimReplicaSet } from '../trim.ts';
import { bootstrapDeployments } from './bootstrap.ts';
import type { DeploymentConfig } from './config.ts';
import { createDeploymentController } from './controller.ts';
import { NativeControllerDetector } from './native-controller.ts';
import { startPodCheck } from './pod-check.ts';
import { scaleOutDeployments } from './scale-out.ts';
import { warnAboutSpecs } from './spec-warnings.ts';
import { findStaleDeploymentStatuses } from './stale-statuses.ts';
import { watchTraffic } from './traffic-caches.ts';
import { startTrafficGuard } from './traffic-guard.ts';
import { startTrafficWarnings } from './traffic-warnings.ts';

/** Each Deployment in transition holds a slot. */
const ACTIVITY_SLOTS = 2_000;

/** @throws UserFacingError if the permissions are missing. */
export async function setUpDeployments(context: FeatureContext): Promise<Feature | undefined> {
  const { config, ports: shared, caches } = context;
  if (config.deployments === undefined) return undefined;
  const { mode } = config.deployments;
  await checkInstalled(shared, config.deployments);
  const native = new NativeControllerDetector();
  const policy = new PolicyCheck(shared, REPLICA_SET_POLICY);
  const traffic = await watchTraffic(context);
  const ports: DeploymentPorts = {
    ...shared,
    ...traffic.stores,
    mode,
    deployments: caches.watch(deployments, { indexes: uidIndex, trim: native.inspect }),
    replicaSets: caches.watch(replicaSets, {
      indexes: ownerIndexes,
      trim: trimReplicaSet,
      similarityKey: controllerKey,
    }),
    imageLoaders: caches.watch(imageLoaders, { indexes: controllerIndex }),
    hookRuns: shared.stores.hookRuns,
    nativeController: () => (mode === 'replace' ? native.state : 'stopped'),
    isUnguarded: () => policy.isMissing,
  };
  context.workloadStores.push(ports.deployments);
  await caches.whenSynced('Deployment');
  if (mode === 'opt-in') await policy.start(context.signal);
  exposeBlocked(shared.metrics.registry, ports);
  const createRestoreScan = scanDeploymentRollouts(context, ports.deployments);
  const rescans = new EventTarget();
  const rescan = (): void => void rescans.dispatchEvent(new Event('rescan'));
  policy.onChange(rescan);
  let temporal: Client | undefined;
  return {
    tasks: [
      ...traffic.tasks,
      ...listReplicaTasks(context, ports, { native, policy, rescan }),
      onLeader('pod-check', () => startPodCheck(ports)),
      onLeader('canary-crashes', () => reportCrashes(ports, () => temporal, watchCanaryPods(ports))),
      onLeader('traffic-guard', () => startTrafficGuard(ports)),
      onLeader('traffic-warnings', () => startTrafficWarnings(ports)),
      onLeader('config-warnings', () => warnAboutDeploymentConfig(ports)),
      onLeader('canary-annotation-warnings', () => warnAboutSpecs(ports)),
    ],
    workers: ({ client }) => [
      {
        taskQueue: DEPLOYMENT_QUEUE,
        activities: createDeploymentActivities({ ...ports, ...createRolloutPorts(ports, client) }),
        maxConcurrentActivityTaskExecutions: ACTIVITY_SLOTS,
      },
    ],
    controllers({ client }) {
      temporal = client;
      const controller = createDeploymentController(ports, rescans);
      return [{ ...controller, scans: [...(controller.scans ?? []), createRestoreScan(client)] }];
    },
    findStaleStatuses: () => findStaleDeploymentStatuses(ports),
    hasWork: () => ports.deployments.list().some(isUnderWay),
    isWaiting: () => ports.deployments.list().some((deployment) => readRecord(deployment) !== undefined),
  };
}

function isUnderWay(deployment: Deployment): boolean {
  const record = readRecord(deployment);
  const view = record?.last?.view;
  return view === undefined ? record !== undefined : view.pause === undefined && !isPausedByRelease(view);
}

interface Checks {
  native: NativeControllerDetector;
  policy: PolicyCheck;
  rescan: () => void;
}

function listReplicaTasks(
  { config, isFallbackDue, isInOutageMode, isStandby }: FeatureContext,
  ports: DeploymentPorts,
  { native, policy, rescan }: Checks,
): Task[] {
  const namespaces = config.deployments?.bootstrapNamespaces ?? [];
  // A standby may lack Temporal while the workflows of the active replicas run.
  const isTemporalDown = (): boolean => isFallbackDue('bootstrap') && !isStandby();
  const scaleOutExcept = (skipped: string[]): Task =>
    onEveryReplica('deployment-scale-out', (signal) =>
      runLoop(scaleOutDeployments(ports, skipped, isInOutageMode), signal),
    );
  if (ports.mode === 'opt-in')
    return [onEveryReplica('policy-checks', (signal) => policy.run(signal)), scaleOutExcept([])];
  return [
    onEveryReplica('native-controller-probe', (signal) => native.run(ports, rescan, signal)),
    onEveryReplica('deployment-bootstrap', (signal) =>
      runLoop(bootstrapDeployments(ports, namespaces, isTemporalDown), signal),
    ),
    scaleOutExcept(namespaces),
  ];
}

function exposeBlocked(registry: Registry, ports: DeploymentPorts): void {
  new Gauge({
    name: 'holdfast_deployments_blocked',
    help: '1 if the native Deployment controller is running in replace mode, or an admission policy is missing in opt-in mode; otherwise 0.',
    registers: [registry],
    collect() {
      this.set(Number(ports.nativeController() === 'running' || ports.isUnguarded()));
    },
  });
}

const createRolloutPorts = (
  ports: DeploymentPorts,
  temporal: Client,
): Pick<RolloutClientPorts, 'runs' | 'signalRollout'> => ({
  runs: createRolloutRuns(temporal, createChangeReader(ports, templatesOfReplicaSets(ports.replicaSets)), ports),
  async signalRollout(key, name, message) {
    return (await ignoreNotFound(temporal.workflow.getHandle(rolloutId(key)).signal(name, message))) !== null;
  },
});

/** Other errors are transient, and the reflectors retry them. */
async function checkInstalled({ client, served }: FeaturePorts, { mode }: DeploymentConfig): Promise<void> {
  // One namespace that lacks a Role must not keep the controller from serving the others.
  if (served !== undefined) return;
  try {
    await Promise.all([
      client.latestVersion(deployments),
      client.latestVersion(replicaSets),
      client.latestVersion(imageLoaders),
    ]);
  } catch (cause) {
    const flag = `--deployments=${mode}`;
    if (isApiError(cause, 'notFound', 'forbidden'))
      throw new UserFacingError(`${flag} needs \`holdfast install ${flag}\` first: ${formatErrorLine(cause)}`, {
        cause,
      });
  }
}
