/** A Prometheus in the cluster, at the address that the canary guide names. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { buildScrapeConfig, GUIDE_TEMPLATE } from '../../test/support/metered-game.ts';
import { buildBinaries, type Log } from '../devstack/build.ts';
import { publishImage } from '../devstack/images/build.ts';
import type { Cluster } from './cluster.ts';

const IMAGE = 'example/prometheus:1';
const ADDRESS = new URL(GUIDE_TEMPLATE.spec.metrics[0]!.provider.prometheus!.address!);
const [name, namespace] = ADDRESS.hostname.split('.');

/** conda-forge's build is linked statically, so the image needs nothing else. */
export async function publishPrometheus({ stack }: Cluster, log: Log): Promise<void> {
  const { prometheus } = await buildBinaries(['prometheus'], log);
  const addFiles = async (root: string): Promise<void> => copyFileSync(prometheus, join(root, 'prometheus'));
  await publishImage({ addFiles, entrypoint: ['/prometheus'] }, `${stack.env.DEVSTACK_REGISTRY}/${IMAGE}`);
}

/** It scrapes the pods with this label `app` in the namespace `default`. */
function buildPrometheus(app: string): object[] {
  const [metadata, labels, port] = [{ name, namespace }, { app: name }, Number(ADDRESS.port)];
  const config = stringify({ scrape_configs: [buildScrapeConfig(app, { namespaces: { names: ['default'] } })] });
  const container = {
    name: 'prometheus',
    image: IMAGE,
    args: ['--config.file=/config/prometheus.yaml', '--storage.tsdb.path=/data', `--web.listen-address=:${port}`],
    readinessProbe: { httpGet: { path: '/-/ready', port }, periodSeconds: 2 },
    volumeMounts: ['config', 'data'].map((volume) => ({ name: volume, mountPath: `/${volume}` })),
  };
  const volumes = [
    { name: 'config', configMap: { name } },
    { name: 'data', emptyDir: {} },
  ];
  const template = { metadata: { labels }, spec: { containers: [container], volumes } };
  const rbac = 'rbac.authorization.k8s.io';
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
    {
      apiVersion: `${rbac}/v1`,
      kind: 'RoleBinding',
      metadata: { name, namespace: 'default' },
      roleRef: { apiGroup: rbac, kind: 'ClusterRole', name: 'view' },
      subjects: [{ kind: 'ServiceAccount', name: 'default', namespace }],
    },
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { 'prometheus.yaml': config } },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: labels, ports: [{ port }] } },
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { selector: { matchLabels: labels }, template } },
  ];
}

/** Prometheus runs only during the action, so that it takes no CPU from the other events. */
export async function withPrometheus({ admin }: Cluster, app: string, action: () => Promise<void>): Promise<void> {
  await admin.apply({ apiVersion: 'v1', kind: 'List', items: buildPrometheus(app) });
  try {
    await admin.kubectl('rollout', 'status', `deployment/${name}`, `--namespace=${namespace}`, '--timeout=3m');
    await action();
  } finally {
    await admin.kubectl('delete', `deployment/${name}`, `--namespace=${namespace}`);
  }
}
