/** The controllers that the benchmark compares. Each is measured on a new cluster. */
import { resolve } from 'node:path';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import type { Log } from '../devstack/build.ts';
import { type Operator, withOperator } from '../devstack/operator.ts';
import type { ServerProcess } from '../devstack/process.ts';
import { deployments, type ResourceType } from '../kubernetes/resource-types.ts';
import { simulatedCluster } from './cluster.ts';
import { PodWatch } from './pod-watch.ts';
import { buildCommonSpec, buildWorkload, type Kind, NAMESPACE, resourceOf } from './workloads.ts';

/** The native Deployment controller, Holdfast with `RollingUpdate`, and Holdfast with `InplaceUpdate`. */
export const CONTENDERS = ['native', 'rolling', 'in-place'] as const;
export type Contender = (typeof CONTENDERS)[number];

export interface RunOptions {
  /** The kind of Holdfast's workloads. */
  kind: Kind;
  /** The directory for V8 CPU profiles of Holdfast's controller. */
  cpuProfile: string | undefined;
  log: Log;
  signal: AbortSignal;
}

export interface Testbed {
  contender: Contender;
  kind: Kind;
  operator: Operator;
  /** kube-controller-manager for `native`, otherwise Holdfast's controller. */
  controller: ServerProcess;
  podWatch: PodWatch;
}

/** Starts a cluster with room for `pods` pods, calls `use`, and stops the cluster. */
export function withContender<T>(
  contender: Contender,
  pods: number,
  { kind, cpuProfile, log, signal }: RunOptions,
  use: (testbed: Testbed) => Promise<T>,
): Promise<T> {
  const isNative = contender === 'native';
  const node = cpuProfile && !isNative ? ['--cpu-prof', `--cpu-prof-dir=${resolve(cpuProfile, contender)}`] : [];
  const options = { ...simulatedCluster(pods), prepare: async () => ({ node }), log, signal };
  return withOperator(options, async (operator) => {
    if (isNative) await stopHoldfast(operator);
    const controller = isNative ? operator.stack.process('kube-controller-manager') : operator.controller;
    const podWatch = await PodWatch.start(operator.cluster);
    try {
      return await use({ contender, kind, operator, controller, podWatch });
    } finally {
      podWatch.stop();
    }
  });
}

/** Even without workloads, Holdfast would take CPU time from the native controller. */
async function stopHoldfast({ controller, stack }: Operator): Promise<void> {
  await controller.stop();
  await stack.process('temporal').stop();
}

export const workloadType = ({ contender, kind }: Testbed): ResourceType<KubernetesObject> =>
  (contender === 'native' ? deployments : resourceOf(kind)) as ResourceType<KubernetesObject>;

/** Every contender gets the same budget. It is an absolute number, so that the rounding of percentages does not matter. */
export function buildContenderWorkload(
  { contender, kind }: Pick<Testbed, 'contender' | 'kind'>,
  name: string,
  pods: number,
): KubernetesObject & { spec: object } {
  const maxUnavailable = Math.max(1, Math.floor(pods / 4));
  if (contender !== 'native') {
    const type = contender === 'rolling' ? 'RollingUpdate' : 'InplaceUpdate';
    return buildWorkload({ kind, name, pods, maxUnavailable, type });
  }
  const strategy = { type: 'RollingUpdate', rollingUpdate: { maxUnavailable, maxSurge: 0 } };
  const spec = { ...buildCommonSpec(name, pods), strategy };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name, namespace: NAMESPACE }, spec };
}
