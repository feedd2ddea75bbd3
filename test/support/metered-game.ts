/** A game that counts its requests, and the canary guide's way for Prometheus to judge it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CLAIM_LABEL } from '../../crds/api.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import { BUSYBOX_IMAGE } from '../../tools/devstack/real-nodes/node-config.ts';
import { run } from '../../tools/devstack/run.ts';
import type { Devstack } from '../../tools/devstack/stack.ts';
import { findManifests } from '../integration/docs/guide-manifests.ts';
import { ROOT } from './commands.ts';

const GUIDE = findManifests(readFileSync(join(ROOT, 'docs/guides/canary.md'), 'utf8')).flat();
export const GUIDE_TEMPLATE = GUIDE.find(({ kind }) => kind === 'HookTemplate') as HookTemplate;
export const GUIDE_MONITOR = GUIDE.find(({ kind }) => kind === 'PodMonitor') as unknown as {
  spec: { selector: { matchLabels: { app: string } }; podMetricsEndpoints: [{ port: string; interval: string }] };
};

/** Errors among 100 requests, by image tag. */
const ERRORS = { good: 0, bad: 30, fix: 0 };

/** It has no series for errors until it has one, and goes on for 20 s after SIGTERM. */
const GAME = `cd /dev/shm; left=-1; seconds=0; trap left=20 TERM; : > metrics.txt; httpd -p 8080
while [ $left != 0 ]; do
  seconds=$(expr $seconds + 1); left=$(expr $left - 1)
  echo "requests_total{code=\\"200\\"} $(expr $seconds \\* \\( 100 - $ERRORS \\))" > next
  [ $ERRORS = 0 ] || echo "requests_total{code=\\"500\\"} $(expr $seconds \\* $ERRORS)" >> next
  mv next metrics.txt; sleep 1
done`;

/**
 * Serves one match, which begins when it finds its claim. Every second match is on a map that `bad` cannot load: it gets only
 * errors, and the game exits with 0 after 15 s. Others last 25 s.
 */
const MATCH = `cd /dev/shm; trap exit TERM; echo 'requests_total{code="200"} 0' > metrics.txt; httpd -p 8080
until [ -s /match/claim ]; do sleep 1; done
code=200; length=25; grep -q swamp /match/claim && [ $TAG = bad ] && code=500 length=15
for seconds in $(seq $length); do
  echo "requests_total{code=\\"$code\\"} $(expr $seconds \\* 10)" > next; mv next metrics.txt; sleep 1
done`;

export const meteredImage = (tag: string): string => `example/lobby:${tag}`;

export async function publishMeteredGame({ env, binaries }: Devstack): Promise<void> {
  const registry = env.DEVSTACK_REGISTRY;
  for (const [tag, errors] of Object.entries(ERRORS)) {
    const flags = [`--env=ERRORS=${errors}`, `--env=TAG=${tag}`, `--tag=${registry}/${meteredImage(tag)}`];
    await run(binaries.crane, ['mutate', `${registry}/${BUSYBOX_IMAGE}`, ...flags]);
  }
}

/** Two pods that are updated in place. One goes first, and the hook aborts the rollout if it fails. */
export function buildMeteredGame(name: string, tag: string, hook: { templateName: string; args?: object[] }): object {
  const ports = [{ name: 'metrics', containerPort: 8080 }];
  const containers = [{ name: 'game', image: meteredImage(tag), command: ['sh', '-c', GAME], ports }];
  const canary = {
    steps: [{ canaryReplicas: 1 }, { pause: { duration: 40 } }],
    backgroundHook: { ...hook, onFailure: 'abort' },
  };
  return {
    apiVersion: GUIDE_TEMPLATE.apiVersion,
    kind: 'GameDeployment',
    metadata: { name },
    spec: {
      replicas: 2,
      selector: { matchLabels: { app: name } },
      updateStrategy: { type: 'InplaceUpdate', canary },
      template: { metadata: { labels: { app: name } }, spec: { containers } },
    },
  };
}

/** Half of the matches go to the canary, and the hook aborts the rollout if they fail. */
export function buildMeteredFleet(name: string, tag: string): object {
  const ports = [{ name: 'metrics', containerPort: 8080 }];
  const volumeMounts = [{ name: 'match', mountPath: '/match' }];
  const containers = [{ name: 'game', image: meteredImage(tag), command: ['sh', '-c', MATCH], ports, volumeMounts }];
  const items = [{ path: 'claim', fieldRef: { fieldPath: `metadata.labels['${CLAIM_LABEL}']` } }];
  const spec = { restartPolicy: 'Never', containers, volumes: [{ name: 'match', downwardAPI: { items } }] };
  const canary = {
    steps: [{ canaryReplicas: '50%' }, { pause: { duration: 180 } }],
    backgroundHook: { templateName: name, onFailure: 'abort' },
    progressDeadlineAbort: true,
  };
  return {
    apiVersion: GUIDE_TEMPLATE.apiVersion,
    kind: 'GameDeployment',
    metadata: { name },
    spec: {
      replicas: 3,
      fleet: { maxPods: 30 },
      selector: { matchLabels: { app: name } },
      updateStrategy: { canary },
      template: { metadata: { labels: { app: name } }, spec },
    },
  };
}

export async function findLastHookRun(
  cluster: { get(...args: string[]): Promise<{ items: HookRun[] }> },
  workload: string,
): Promise<HookRun | undefined> {
  const { items } = await cluster.get('hookruns', '--sort-by=.metadata.creationTimestamp');
  return items.findLast(({ metadata }) => metadata.ownerReferences?.[0]?.name === workload);
}

/** What the Prometheus Operator derives from the guide's PodMonitor, as far as the labels go. */
export function buildScrapeConfig(app: string, discovery: object, relabelings: object[] = []): object {
  const [{ port, interval }] = GUIDE_MONITOR.spec.podMetricsEndpoints;
  const meta = (name: string): object => ({ source_labels: [`__meta_kubernetes_${name}`] });
  return {
    job_name: app,
    scrape_interval: interval,
    metrics_path: '/metrics.txt',
    kubernetes_sd_configs: [{ role: 'pod', ...discovery }],
    relabel_configs: [
      { ...meta('pod_label_app'), action: 'keep', regex: app },
      { ...meta('pod_container_port_name'), action: 'keep', regex: port },
      { ...meta('namespace'), target_label: 'namespace' },
      { ...meta('pod_name'), target_label: 'pod' },
      ...relabelings,
    ],
  };
}
