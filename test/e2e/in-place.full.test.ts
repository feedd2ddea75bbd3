/** In-place updates whose container status is ambiguous, on real kubelets with and without observedGeneration. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { publishGameServer } from '../../devstack/arena/image.ts';
import { NEWEST_KUBERNETES, OLDEST_KUBERNETES } from '../../devstack/binaries.ts';
import { REAL_NODE_PREREQUISITES } from '../../devstack/real-nodes/prerequisites.ts';
import { gameDeployment, Installation } from '../integration/workers/installation.ts';
import { type Commands, commandsFor } from '../support/commands.ts';
import { eventually } from '../support/eventually.ts';
import type { ControllerProcess } from '../support/faults/process.ts';
import { describeWith, MICROMAMBA } from '../support/prerequisites.ts';

for (const kubernetes of [OLDEST_KUBERNETES, NEWEST_KUBERNETES]) {
  describeWith([...REAL_NODE_PREREQUISITES, MICROMAMBA], `kubelet ${kubernetes}`, () => {
    let installation: Installation;
    let controller: ControllerProcess;
    let cluster: Commands;
    const digests: Record<number, string> = {};

    beforeAll(async () => {
      installation = await Installation.open({ kubernetes, realNodes: 1, nodes: 0 });
      const { stack } = installation;
      cluster = commandsFor(stack.env);
      for (const version of [1, 2, 3]) digests[version] = await publishGameServer(stack, version);
      const repository = `${stack.env.DEVSTACK_REGISTRY}/example/arena`;
      await cluster.exec('crane', ['tag', `${repository}:1`, 'stable']);
      await cluster.exec('crane', ['tag', await publishGameServer(stack, 4, { rules: 'invalid' }), 'crashing']);
      await cluster.holdfast('install');
      controller = await installation.controller();
    });
    afterAll(async () => {
      await controller?.kill();
      await installation?.close();
    });

    /** Creates a workload and waits until its single pod is ready. */
    async function startGame(name: string, image: string) {
      const workload = `gamedeployment/${name}`;
      const manifest = gameDeployment(name, image);
      await cluster.apply({ ...manifest, spec: { ...manifest.spec, replicas: 1 } });
      await cluster.waitFor(workload, 'Ready');
      const pod = async () => (await cluster.get('pods', `--selector=app=${name}`)).items[0];
      const { metadata } = await pod();
      return {
        container: async () => (await pod()).status.containerStatuses[0],
        setImage: (next: string) => cluster.setImage(workload, next),
        /** Waits for the update, and returns the version that the original pod then runs. */
        async update(next: string) {
          await cluster.setImage(workload, next);
          await cluster.waitFor(workload, 'Ready');
          return Number(await cluster.kubectl('exec', metadata.name, '--', '/game/server', 'build'));
        },
      };
    }

    test.concurrent('completes an update to a new tag of the same digest', async () => {
      const game = await startGame('retagged', 'example/arena:1');
      expect(await game.update('example/arena:stable')).toBe(1);
      expect(await game.container()).toMatchObject({ restartCount: 1, image: 'docker.io/example/arena:1' });
    });

    test.concurrent('completes updates by digest', async () => {
      const game = await startGame('digests', digests[2]!);
      expect(await game.update(digests[3]!)).toBe(3);
      expect(await game.update(digests[2]!)).toBe(2);
      expect(await game.container()).toMatchObject({ restartCount: 2, image: expect.stringMatching(/^sha256:/) });
    });

    test.concurrent.each(['crashing', 'missing'])('completes a rollback from a %s image to a digest', async (tag) => {
      const game = await startGame(tag, digests[2]!);
      await game.setImage(`example/arena:${tag}`);
      const hasFailed = async () => /Err|BackOff/.test(JSON.stringify((await game.container()).state));
      await eventually('the new image fails', hasFailed);
      expect(await game.update(digests[2]!)).toBe(2);
    });
  });
}
