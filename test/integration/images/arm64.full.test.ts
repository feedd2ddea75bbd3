/** The arm64 image's controller, under qemu's user-mode emulation. It sees no file but those of the image. */
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildBinaries } from '../../../tools/devstack/build.ts';
import { buildImage, IMAGE_PREREQUISITES } from '../../../tools/devstack/images/build.ts';
import { holdfastImage } from '../../../tools/devstack/images/holdfast.ts';
import { writeControllerKubeconfig } from '../../../tools/devstack/operator.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { onPath } from '../../../tools/devstack/prerequisites.ts';
import { findProgram, run } from '../../../tools/devstack/run.ts';
import { respondsOk } from '../../../tools/devstack/servers.ts';
import { startDevstack } from '../../../tools/devstack/stack.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { gameDeployment } from '../workers/installation.ts';

const QEMU = 'qemu-aarch64-static';
const neededFor = 'the arm64 image';
const PREREQUISITES = [
  { name: 'root', neededFor, isMet: () => process.getuid?.() === 0 },
  onPath(QEMU, neededFor, 'Debian package qemu-user-static'),
  ...IMAGE_PREREQUISITES,
];

/** Returns the root file system, and the arguments of `unshare` that start Node in it with the image's user and variables. */
async function unpackImage(folder: string): Promise<{ root: string; node: string[] }> {
  const [layout, bundle] = [join(folder, 'layout'), join(folder, 'bundle')];
  await buildImage(holdfastImage, layout, undefined, 'arm64');
  const { umoci } = await buildBinaries(['umoci'], console.error);
  await run(umoci, ['unpack', '--image', layout, bundle]);
  const { user, env, args } = JSON.parse(readFileSync(join(bundle, 'config.json'), 'utf8')).process;
  const root = join(bundle, 'rootfs');
  mkdirSync(join(root, 'proc'));
  copyFileSync(findProgram(QEMU)!, join(root, QEMU));
  const container = [`--root=${root}`, '--mount-proc', `--setuid=${user.uid}`, `--setgid=${user.gid}`];
  // qemu's default processor has pointer authentication, which is very slow to emulate.
  const qemu = [`/${QEMU}`, '-cpu', 'neoverse-n1', ...env.flatMap((variable: string) => ['-E', variable])];
  return { root, node: [...container, ...qemu, ...args.slice(0, args.indexOf('--'))] };
}

describeWith(PREREQUISITES, 'the arm64 image', () => {
  test('its controller becomes ready, and creates the pods of a GameDeployment', async () => {
    const stack = await startDevstack({
      components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
    });
    onTestFinished(() => stack.stop());
    const cluster = commandsFor(stack.env);
    const { root, node } = await unpackImage(stack.dir);
    expect(await run('unshare', [...node, '--print', 'process.arch'])).toBe('arm64\n');

    await cluster.holdfast('install');
    const kubeconfig = await writeControllerKubeconfig(stack);
    writeFileSync(
      join(root, 'kubeconfig'),
      await cluster.kubectl('config', 'view', '--flatten', `--kubeconfig=${kubeconfig}`),
    );
    const listen = `127.0.0.1:${(await findPorts(['port'])).port}`;
    const flags = [
      '--kubeconfig=/kubeconfig',
      `--temporal-address=${stack.env.TEMPORAL_ADDRESS}`,
      `--listen=${listen}`,
    ];
    const controller = await stack.startProcess({
      name: 'controller',
      command: 'unshare',
      args: [...node, '/usr/local/bin/holdfast', 'controller', ...flags],
      // The wait below has the tests' longer limit.
      isReady: async () => true,
    });
    // This runs before the stack removes the log, which onTestFailed would not.
    onTestFinished(({ task }) => {
      if (task.result?.state === 'fail') console.log(controller.tail(50));
    });
    await eventually(
      'the controller is ready',
      async () => !controller.isRunning || respondsOk(`http://${listen}/readyz`),
    );
    expect(controller.isRunning).toBe(true);

    await cluster.apply(gameDeployment('lobby', 'game:1'));
    await cluster.waitFor('gamedeployment/lobby', 'Ready');
    expect((await cluster.get('pods', '--selector=app=lobby')).items).toHaveLength(3);
  });
});
