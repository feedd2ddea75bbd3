/** The trial's server as the chart starts it, on a small file system, with a controller that has the chart's size. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Client, Connection } from '@temporalio/client';
import { expect, onTestFinished } from 'vitest';
import { TRIAL_CLAIM, VOLUME_KEY } from '../../../core/installation/trial-volume.ts';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { rolloutId } from '../../../workflows/ids.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { mountSmallStorage } from '../vm-agent/small-storage.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';
import { renderChart } from './render-chart.ts';

export const MIB = 2 ** 20;
export const CLAIM = [`pvc/${TRIAL_CLAIM}`, '--namespace=holdfast-system'];

/** As if from an installation with a smaller size. */
async function createClaim(cluster: Commands, volume: string): Promise<void> {
  const growing = { metadata: { name: 'growing' }, provisioner: 'example.com/none', allowVolumeExpansion: true };
  await cluster.apply({ apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', ...growing });
  const storage = { storageClassName: 'growing', accessModes: ['ReadWriteOnce'] };
  const small = { storage: '1Mi' };
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'trial' },
    spec: { ...storage, capacity: small, hostPath: { path: volume } },
  });
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { namespace: 'holdfast-system', name: TRIAL_CLAIM },
    spec: { ...storage, resources: { requests: small } },
  });
}

/** With `startsAs080`, the server's first start is that of 0.8.0: with fairness, and without the chart's script. */
export async function openTrial(sizeMiB: number, { startsAs080 = false } = {}) {
  const volume = await mountSmallStorage(sizeMiB);
  const components = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'] as const;
  const installation = await Installation.open({ components, audit: 'metadata' });
  onTestFinished(() => installation.close());
  const { stack } = installation;
  await stack.process('temporal').stop();
  const { grpc, http } = await findPorts(['grpc', 'http']);
  const address = `127.0.0.1:${grpc}`;
  const cluster = commandsFor({ ...stack.env, TEMPORAL_ADDRESS: address });
  const chart = await renderChart(cluster, { trialTemporal: { storage: { size: `${sizeMiB}Mi` } } });
  const { template } = chart['StatefulSet/holdfast-temporal'].spec;

  // The image's programs are those of busybox.
  const bin = join(stack.dir, 'busybox');
  mkdirSync(bin);
  execFileSync('busybox', ['--install', '-s', bin]);
  const connection = Connection.lazy({ address });
  onTestFinished(() => connection.close());
  const describeNamespace = () => connection.workflowService.describeNamespace({ namespace: 'default' });
  const [{ command, args }] = template.spec.containers;
  const relocate = (text: string) => text.replaceAll('/data', volume).replaceAll('7243', `${http}`);
  const flags = [...args.map(relocate), `--port=${grpc}`, '--headless'];
  const spec = {
    name: 'trial-temporal',
    command: join(bin, command[0]),
    args: [...command.slice(1).map(relocate), ...flags],
    env: { PATH: `${bin}:${dirname(stack.binaries.temporal)}`, TEMPORAL_NAMESPACE: 'default' },
    isReady: async () => Boolean(await describeNamespace()),
  };
  const old = {
    command: stack.binaries.temporal,
    args: [...flags, '--dynamic-config-value=matching.enableFairness=true'],
  };
  const server = await stack.startProcess({ ...spec, ...(startsAs080 && old) });
  // For the next start.
  Object.assign(server.spec, spec);
  await cluster.holdfast('install');
  await createClaim(cluster, volume);
  // The doctor looks for it. Its pod is kwok's, so the server below stands in.
  await cluster.apply(chart['StatefulSet/holdfast-temporal']);
  const [{ env }] = chart['Deployment/holdfast'].spec.template.spec.containers;
  const size = env.find(({ name }: { name: string }) => name === 'HOLDFAST_TRIAL_VOLUME_SIZE');
  const controller = await installation.controller({ TEMPORAL_ADDRESS: address, [size.name]: size.value });
  onTestFinished(() => controller.kill());
  return {
    ...{ cluster, volume, server, controller, stack, describeNamespace },
    temporal: new Client({ connection }),
    async readMetric(name: string): Promise<number> {
      const text = await readMetrics(stack, controller.url);
      return Number(new RegExp(`^${name}(?:{.*})? (.*)`, 'm').exec(text)?.[1]);
    },
    async readDatabase() {
      const report = (await describeNamespace()).namespaceInfo?.data?.[VOLUME_KEY];
      return {
        usedMiB: Number.parseInt(report ?? '', 10) / MIB,
        fileMiB: statSync(join(volume, 'temporal.db')).size / MIB,
      };
    },
  };
}

export type Trial = Awaited<ReturnType<typeof openTrial>>;

/** Returns a function that expects the canary at its step and in its first run, and then completes it. */
export async function pauseCanary({ cluster, temporal }: Trial): Promise<() => Promise<void>> {
  const workload = 'gamedeployment/canary';
  await cluster.apply(gameDeployment('canary', 'game:1', { canary: { steps: [{ partition: '67%' }, { pause: {} }] } }));
  await cluster.waitFor(workload, 'Ready');
  await cluster.setImage(workload, 'game:2');
  await cluster.waitFor(workload, 'Paused');
  const read = async () => {
    const { currentStepIndex, updatedReplicas } = (await cluster.get(workload)).status;
    const id = rolloutId({ kind: 'GameDeployment', namespace: 'default', name: 'canary' });
    const { runId, status } = await temporal.workflow.getHandle(id).describe();
    return { currentStepIndex, updatedReplicas, runId, status: status.name };
  };
  const paused = await read();
  return async () => {
    expect(await read()).toEqual({ ...paused, currentStepIndex: 1, updatedReplicas: 1, status: 'RUNNING' });
    await cluster.holdfast('resume', workload);
    await cluster.waitFor(workload, 'Ready');
  };
}
