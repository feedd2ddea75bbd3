/**
 * Restores etcd from a backup under a running controller. Resource versions fall below those that caches and workflows
 * have recorded, and resumed watches deliver nothing until etcd passes their resourceVersion again.
 */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import type { ControllerProcess } from '../../support/faults/process.ts';
import { gameDeployment, Installation } from './installation.ts';

let installation: Installation;
let controller: ControllerProcess | undefined;

beforeAll(async () => {
  installation = await Installation.open();
  await installation.holdfast(['install']);
  controller = await installation.controller();
});
afterEach(({ task }) => {
  if (task.result?.state === 'fail') console.error(controller?.tail(80));
});
afterAll(async () => {
  await controller?.kill();
  await installation?.close();
});

const dataDir = () => join(installation.stack.dir, 'etcd');
const backupDir = () => join(installation.stack.dir, 'etcd-backup');

/** Runs `action` while etcd and the API server are stopped, so that the data files are consistent. */
async function withClusterDown(action: () => void): Promise<void> {
  await installation.stack.process('kube-apiserver').stop();
  await installation.stack.process('etcd').stop();
  action();
  await installation.stack.process('etcd').start();
  await installation.stack.process('kube-apiserver').start();
}

const save = () => withClusterDown(() => cpSync(dataDir(), backupDir(), { recursive: true }));

/** Restarts the Kubernetes components, as the Kubernetes documentation recommends, but not the controller. */
async function restore(): Promise<void> {
  await withClusterDown(() => {
    rmSync(dataDir(), { recursive: true });
    cpSync(backupDir(), dataDir(), { recursive: true });
  });
  await Promise.all(
    (['kube-controller-manager', 'kube-scheduler', 'kwok'] as const).map((name) =>
      installation.stack.process(name).restart(),
    ),
  );
}

const NAMES = ['lobby', 'hall'];
const REPLICAS = 3;
const imageOf = (version: number) => `registry.invalid/game:${version}`;

const setImage = (name: string, version: number) => {
  const patch = [{ op: 'replace', path: '/spec/template/spec/containers/0/image', value: imageOf(version) }];
  return installation.kubectl(['patch', 'gamedeployment', name, '--type=json', '-p', JSON.stringify(patch)]);
};

const imagesOf = async (name: string): Promise<string[]> =>
  (
    await installation.kubectl([
      'get',
      'pods',
      '-l',
      `app=${name}`,
      '-o',
      'jsonpath={.items[*].spec.containers[0].image}',
    ])
  )
    .split(' ')
    .filter((image) => image !== '');

const waitForVersion = (name: string, version: number) =>
  eventually(`${name} runs version ${version}`, async () => {
    await installation.kubectl(['wait', '--for=condition=Ready', `gamedeployment/${name}`, '--timeout=1s']);
    const images = await imagesOf(name);
    return images.length === REPLICAS && images.every((image) => image === imageOf(version));
  });

test('the controller recovers from an etcd restore without a restart', async () => {
  for (const name of NAMES) {
    await installation.kubectl(['apply', '-f', '-'], gameDeployment(name, imageOf(1)));
    await waitForVersion(name, 1);
  }
  await save();
  for (const name of NAMES) {
    await setImage(name, 2);
    await waitForVersion(name, 2);
  }
  await restore();
  expect(await imagesOf('hall')).toEqual(Array.from({ length: REPLICAS }, () => imageOf(1)));
  await setImage('lobby', 3);
  await waitForVersion('lobby', 3);
  await waitForVersion('hall', 1);
});
