/** The cluster with simulated nodes that most parts use. */
import type { OperatorOptions } from '../devstack/operator.ts';

/** The kubelet's default `maxPods`. */
const PODS_PER_NODE = 110;

/** Long enough for any part on a slow machine. */
export const SETTLE_TIMEOUT_MS = 1_200_000;

/** Prometheus is omitted because it would only compete for CPU. */
export const simulatedCluster = (pods: number): Omit<OperatorOptions, 'log' | 'signal'> => ({
  components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
  nodes: Math.ceil(pods / PODS_PER_NODE) + 1,
  audit: 'metadata',
  userAgent: 'bench',
});
