/** CRDs are deleted under a running controller, and come back. The tests depend on their order. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { KIND_DEFINITIONS, toCustomResourceDefinition } from '../../../crds/definition.ts';
import { metricsAddressOf } from '../../../tools/devstack/operator.ts';
import { useOperator } from '../../support/operator.ts';
import { gameDeployment } from '../game-deployment/manifests.ts';

const VM_FLAGS = ['--vms', '--vm-agent-image=agent:1', '--vm-runtime-image=runtime:1'];

const cluster = useOperator(
  {
    components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
    prepare: async () => ({ install: VM_FLAGS, controller: ['--vms'] }),
  },
  'pods',
);

const CRDS = KIND_DEFINITIONS.map(toCustomResourceDefinition);
const OTHERS = CRDS.map(({ metadata }) => metadata.name).filter((name) => !name.startsWith('gamedeployments.'));

const readLog = (): string => readFileSync(cluster.controller.spec.logPath, 'utf8');
const listMissing = (): string[] => Array.from(readLog().matchAll(/"crd":"(.+?)"/g), (match) => match[1]!).sort();
const readReadiness = async (): Promise<number> =>
  (await fetch(`http://${metricsAddressOf(cluster.controller)}/readyz`)).status;

async function rollOut(name: string, replicas: number): Promise<void> {
  await cluster.apply(gameDeployment(name, { replicas, image: `game:${replicas}` }));
  await expect
    .poll(async () => (await cluster.get(`gamedeployment/${name}`)).status)
    .toMatchObject({ replicas, updatedReadyReplicas: replicas });
}

test('the leader serves the one kind that is left, and logs each missing CRD once', async () => {
  await rollOut('lobby', 1);
  await cluster.kubectl('delete', 'crd', ...OTHERS);
  await expect.poll(listMissing).toEqual(OTHERS.toSorted());
  await rollOut('lobby', 2);
  // A leader steps down only if its caches are stale, which also fails this probe.
  await expect.poll(readReadiness).toBe(200);
  expect(listMissing()).toEqual(OTHERS.toSorted());
  expect(readLog()).not.toContain('stopped leading');
});

test('a controller starts without those CRDs', async () => {
  await cluster.controller.restart();
  await rollOut('lobby', 3);
  await expect.poll(readReadiness).toBe(200);
});

test('a kind is served again once its CRD is back, also if that was deleted with its objects', async () => {
  await cluster.kubectl('delete', 'crd', 'gamedeployments.tkex.tencent.com');
  await expect.poll(listMissing).toContain('gamedeployments.tkex.tencent.com');
  await cluster.holdfast('install', ...VM_FLAGS);
  await rollOut('hall', 2);
  await expect.poll(readReadiness).toBe(200);
});
