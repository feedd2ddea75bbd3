/**
 * npm run local-cluster with real Helm on a real node. Docker and kind are stand-ins: the image is that of `npm run image`,
 * and the node gets it from the devstack's registry. The tests depend on their order.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { publishGameServer } from '../../tools/devstack/arena/image.ts';
import { HOLDFAST } from '../../tools/devstack/images/holdfast.ts';
import { REAL_NODE_PREREQUISITES } from '../../tools/devstack/real-nodes/prerequisites.ts';
import { type Devstack, startDevstack } from '../../tools/devstack/stack.ts';
import { type Commands, commandsFor, ROOT } from '../support/commands.ts';
import { eventually } from '../support/eventually.ts';
import { describeWith } from '../support/prerequisites.ts';
import { createStandIns, DOCKER_STAND_IN } from '../support/stand-ins.ts';
import { RELEASE, SYSTEM } from './chart.ts';
import { publishChartImages, publishTrialTemporal } from './images.ts';

const readYaml = (path: string) => parse(readFileSync(join(ROOT, path), 'utf8'));

describeWith(REAL_NODE_PREREQUISITES, 'npm run local-cluster on a real node', () => {
  let stack: Devstack;
  let cluster: Commands;
  let KUBECONFIG: string;

  beforeAll(async () => {
    stack = await startDevstack({ realNodes: 1, components: [] });
    cluster = commandsFor(stack.env);
    const kubeconfig = parse(readFileSync(stack.kubeconfig, 'utf8'));
    kubeconfig.clusters[0].name = kubeconfig.contexts[0].context.cluster = 'kind-kind';
    KUBECONFIG = join(stack.dir, 'kind-kubeconfig');
    writeFileSync(KUBECONFIG, JSON.stringify(kubeconfig));
    await Promise.all([publishChartImages(stack), publishGameServer(stack, 1), publishGameServer(stack, 2)]);
    await publishTrialTemporal(stack);
    for (const names of [
      ['example/arena:1', 'library/nginx:1.28'],
      ['example/arena:2', 'library/nginx:1.29'],
    ])
      await cluster.exec('crane', ['copy', ...names.map((name) => `${stack.env.DEVSTACK_REGISTRY}/${name}`)]);
  });
  afterAll(() => stack?.stop());

  function startLocalCluster(IMAGE_ID: string) {
    const { DEVSTACK_BIN: bin = '', DEVSTACK_REGISTRY: registry } = stack.env;
    const kind = `crane copy ${registry}/${HOLDFAST.name} ${registry}/library/$3`;
    const real = Object.fromEntries(['helm', 'kubectl', 'crane'].map((name) => [name, join(bin, name)]));
    const { start } = createStandIns({ docker: DOCKER_STAND_IN, kind }, real);
    const args = ['tools/devstack/local-cluster/main.ts', '--yes'];
    return start(process.execPath, args, { KUBECONFIG, IMAGE_ID });
  }

  async function runLocalCluster(imageId: string) {
    const { code, stderr } = await startLocalCluster(imageId).result;
    expect(code, stderr).toBe(0);
  }

  const readController = async () => {
    const { metadata, spec, status } = await cluster.get('deployment/holdfast', SYSTEM);
    const { image } = spec.template.spec.containers[0];
    return { image, generation: metadata.generation, ready: status.readyReplicas };
  };

  test('an interrupted first installation is recorded as failed', async () => {
    const { child, result } = startLocalCluster('111111111111');
    await eventually('Helm has created the controller', readController);
    child.kill('SIGINT');
    expect(await result).toMatchObject({ code: 1 });
    const { info } = JSON.parse(await cluster.helm(['status', 'holdfast', SYSTEM, '--output=json']));
    expect(info.status).toBe('failed');
  });

  test('the next run ends when the controllers are ready', async () => {
    await runLocalCluster('111111111111');
    expect(await readController()).toMatchObject({ image: 'holdfast:local-111111111111', ready: 2 });
  });

  test("the canary of GitHub's job passes", async () => {
    const { steps } = readYaml('.github/workflows/first-hour.yml').jobs.kind;
    const { run } = steps.find(({ id }: { id?: string }) => id === 'canary');
    expect(await cluster.exec('bash', ['-eo', 'pipefail', '-c', run])).toContain('Paused');
  });

  test('the same image restarts nothing', async () => {
    const before = await readController();
    await runLocalCluster('111111111111');
    expect(await readController()).toEqual(before);
  });

  test("another image upgrades it, and keeps the user's values except those of the image", async () => {
    const digest = await cluster.exec('crane', ['digest', `${stack.env.DEVSTACK_REGISTRY}/${HOLDFAST.name}`]);
    const values = { replicas: 1, image: { digest: digest.trim(), pullPolicy: 'Always' } };
    await cluster.helm(['upgrade', ...RELEASE, '--reset-then-reuse-values'], values);
    await runLocalCluster('222222222222');
    expect(await readController()).toMatchObject({ image: 'holdfast:local-222222222222', ready: 1 });
    const stored = JSON.parse(await cluster.helm(['get', 'values', 'holdfast', SYSTEM, '--output=json']));
    expect(stored).toMatchObject({ replicas: 1, image: { pullPolicy: 'IfNotPresent' } });
  });
});
