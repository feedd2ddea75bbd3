/** The controllers that the benchmark compares. Each is measured on a new cluster. */

import { resolve } from 'node:path';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { deployments, type ResourceType } from '../../kubernetes/resource-types.ts';
import type { Log } from '../devstack/build.ts';
import type { Operator, OperatorFlags } from '../devstack/operator.ts';
import type { ServerProcess } from '../devstack/process.ts';
import { waitFor } from '../devstack/wait.ts';
import { argoRollouts, startArgoRollouts } from './argo-rollouts.ts';
import { type ClusterOptions, withSimulatedCluster } from './cluster.ts';
import { NATIVE_CONTROLLERS, startNativeControllers } from './native-controllers.ts';
import { PodWatch } from './pod-watch.ts';
import { buildCommonSpec, buildWorkload, type Kind, NAMESPACE, type PodShape, resourceOf } from './workloads.ts';

/** The native Deployment controller, Holdfast with `RollingUpdate` and with `InplaceUpdate`, and Argo Rollouts. */
export const CONTENDERS = ['native', 'rolling', 'in-place', 'argo-rollouts'] as const;
/** `replace` is Holdfast as the Deployment controller, with the native ReplicaSet controller. */
export type Contender = (typeof CONTENDERS)[number] | 'replace';

export const isHoldfast = (contender: Contender): boolean => contender !== 'native' && contender !== 'argo-rollouts';

export interface RunOptions extends ClusterOptions {
  /** The kind of Holdfast's workloads. */
  kind: Kind;
  podShape: PodShape;
  /** By default a quarter of a workload's pods. */
  maxUnavailable: number | undefined;
  /** The directory for V8 CPU profiles of Holdfast's controller. */
  cpuProfile: string | undefined;
}

export interface Testbed {
  contender: Contender;
  kind: Kind;
  podShape: PodShape;
  maxUnavailable?: number;
  operator: Operator;
  /** The processes of the contender, without Temporal. */
  controllers: ServerProcess[];
  podWatch: PodWatch;
  log: Log;
}

/** Starts a cluster with room for `pods` pods, calls `use`, and stops the cluster. */
export function withContender<T>(
  contender: Contender,
  pods: number,
  run: RunOptions,
  use: (testbed: Testbed) => Promise<T>,
): Promise<T> {
  return withSimulatedCluster({ pods, flags: flagsOf(contender, run) }, run, async (operator) => {
    const controllers = await startContender(contender, operator, run.log);
    const podWatch = await PodWatch.start(operator.cluster);
    try {
      return await use({
        contender,
        kind: run.kind,
        podShape: run.podShape,
        maxUnavailable: run.maxUnavailable,
        operator,
        controllers,
        podWatch,
        log: run.log,
      });
    } finally {
      podWatch.stop();
    }
  });
}

function flagsOf(contender: Contender, { cpuProfile }: RunOptions): OperatorFlags {
  if (!isHoldfast(contender)) return {};
  const mode = contender === 'replace' ? ['--deployments=replace'] : [];
  const node = cpuProfile ? ['--cpu-prof', `--cpu-prof-dir=${resolve(cpuProfile, contender)}`] : [];
  return { install: mode, controller: mode, node };
}

async function startContender(
  contender: Contender,
  { controller, stack }: Operator,
  log: Log,
): Promise<ServerProcess[]> {
  if (!isHoldfast(contender)) {
    // Even without workloads, Holdfast would take CPU time from the other operator.
    await controller.stop();
    await stack.process('temporal').stop();
    if (contender === 'native') return [await startNativeControllers(stack, NATIVE_CONTROLLERS)];
    return [await startArgoRollouts(stack, log), await startNativeControllers(stack, ['replicaset-controller'])];
  }
  if (contender !== 'replace') return [controller];
  const replicaSets = await startNativeControllers(stack, ['replicaset-controller']);
  await waitUntilManagingDeployments(controller, 1);
  return [controller, replicaSets];
}

/** The controller acts only once it has ruled out the native controller. `starts` counts its restarts too. */
export async function waitUntilManagingDeployments(controller: ServerProcess, starts: number): Promise<void> {
  const hasLogged = async (): Promise<boolean> =>
    controller.tail(Number.POSITIVE_INFINITY).split('managing all Deployments').length > starts;
  await waitFor(hasLogged, { what: 'the start of the Deployment controller', timeoutMs: 60_000, intervalMs: 500 });
}

const usesDeployments = (contender: Contender): boolean => contender === 'native' || contender === 'replace';

export function workloadType({ contender, kind }: Testbed): ResourceType<KubernetesObject> {
  if (contender === 'argo-rollouts') return argoRollouts;
  return (usesDeployments(contender) ? deployments : resourceOf(kind)) as ResourceType<KubernetesObject>;
}

type Workload = KubernetesObject & { spec: object };

/** Every contender gets the same budget. It is an absolute number, so that the rounding of percentages does not matter. */
export function buildContenderWorkload(
  testbed: Pick<Testbed, 'contender' | 'kind' | 'maxUnavailable'> & { podShape?: PodShape },
  name: string,
  pods: number,
): Workload {
  const { contender, kind, podShape, maxUnavailable = Math.max(1, Math.floor(pods / 4)) } = testbed;
  if (usesDeployments(contender))
    return buildDeployment(name, pods, { rollingUpdate: { maxUnavailable, maxSurge: 0 } }, podShape);
  if (contender === 'argo-rollouts') {
    // Without steps, as the other contenders have none.
    const rollout = buildDeployment(name, pods, { canary: { maxUnavailable, maxSurge: 0 } }, podShape);
    return { ...rollout, apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' };
  }
  const type = contender === 'rolling' ? 'RollingUpdate' : 'InplaceUpdate';
  return buildWorkload({ kind, name, pods, maxUnavailable, type, podShape });
}

/** Without a `strategy`, it has the default budgets. */
export function buildDeployment(name: string, pods: number, strategy?: object, podShape?: PodShape): Workload {
  const spec = { ...buildCommonSpec(name, pods, podShape), strategy };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name, namespace: NAMESPACE }, spec };
}
