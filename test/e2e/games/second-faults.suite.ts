/** A real client plays DDNet while something else is wrong with its pod, or changes beside it. */
import { expect, test } from 'vitest';
import { containerStatusOf } from '../../../core/pods/containers.ts';
import { playerStateOf } from '../../../core/pods/player-state.ts';
import { ddnetImage } from '../../../tools/devstack/games/images.ts';
import { BUSYBOX_IMAGE } from '../../../tools/devstack/real-nodes/node-config.ts';
import { createDeveloper, type Games } from './fixture.ts';
import { deploy, gameStatusOf, occupy, waitForImage, waitForPod, waitForWarning, waitUntilHookHolds } from './steps.ts';
import { DEPLOYMENT, hookTemplate, SET, WITH_FIELD, WITH_HOOK } from './workloads.ts';

const NEW_IMAGE = ddnetImage(2);
const withStrategy = (type: string) => ({ spec: { updateStrategy: { type } } });
const withBackup = (image: string) => ({
  otherContainers: [{ name: 'backup', image, command: ['sh', '-c', 'trap exit TERM; sleep 99999 & wait'] }],
});

export function testSecondFaults(games: Games): void {
  test.concurrent('a pod whose sidecar cannot be pulled keeps its player', async (context) => {
    const developer = await createDeveloper(games, context);
    const [first] = await deploy(developer, SET, WITH_FIELD, withStrategy('RollingUpdate'), withBackup(BUSYBOX_IMAGE));
    await developer.holdfast('set', 'image', SET, `backup=${NEW_IMAGE.name}-missing`);
    const pod = await waitForPod(
      developer,
      first,
      'answers while it is Pending',
      (each) => each.status?.phase === 'Pending' && playerStateOf(each) === 'empty',
    );
    const player = await occupy(games, developer, pod);
    await developer.holdfast('set', 'image', SET, `backup=${BUSYBOX_IMAGE}`);
    await waitUntilHookHolds(developer, player);
    await player.leave();
    expect(player.cutOff).toBeUndefined();
    await developer.waitFor(SET, 'Ready');
  });

  test.concurrent('a hot patch without the loader waits for the player', async (context) => {
    const developer = await createDeveloper(games, context);
    const [pod] = await deploy(developer, DEPLOYMENT, WITH_FIELD, withStrategy('HotPatchUpdate'));
    const player = await occupy(games, developer, pod);
    await developer.setImage(DEPLOYMENT, NEW_IMAGE.name);
    await waitUntilHookHolds(developer, player);
    await player.leave();
    expect(player.cutOff).toBeUndefined();
    await waitForImage(developer, pod, NEW_IMAGE);
  });

  test.concurrent('a skipped hook leaves the wait, and a skipped wait says whom it cuts off', async (context) => {
    const developer = await createDeveloper(games, context);
    const expectStatus = (text: string) =>
      context.expect.poll(async () => JSON.stringify((await developer.get(SET)).status.conditions)).toContain(text);
    const announce = { name: 'announce', provider: { exec: { command: ['sh', '-c', 'exit 1'] } } };
    await developer.apply(hookTemplate({ metrics: [announce] }));
    const [pod] = await deploy(developer, SET, WITH_FIELD, WITH_HOOK);
    const player = await occupy(games, developer, pod);
    await developer.setImage(SET, NEW_IMAGE.name);
    await expectStatus('still waits for its players');
    await developer.holdfast('skip', SET, '--yes');
    await waitUntilHookHolds(developer, player);

    await developer.holdfast('abort', SET, '--pod=game-0');
    await expectStatus('a skip cuts off 1 player');
    await developer.holdfast('skip', SET, '--pod=game-0');
    expect(await waitForWarning(developer, 'PlayersCutOff')).toContain('pod game-0 cuts off 1 player');
    await player.ended;
    expect(player.cutOff).toBe('Server shutdown');
  });

  test.concurrent('a sidecar that players do not depend on is updated while they play', async (context) => {
    const developer = await createDeveloper(games, context);
    const spec = { players: { protocol: 'Teeworlds', port: 'game', containers: ['game'] } };
    const [pod] = await deploy(developer, SET, { spec }, withBackup(ddnetImage(1).name));
    const player = await occupy(games, developer, pod);
    await developer.holdfast('set', 'image', SET, `backup=${NEW_IMAGE.name}`);
    await developer.holdfast('status', SET);
    const updated = await developer.get('pod/game-0');
    expect(containerStatusOf(updated, 'backup')?.image).toContain(NEW_IMAGE.name);
    expect(gameStatusOf(updated)?.containerID).toBe(gameStatusOf(pod)?.containerID);
    expect([playerStateOf(updated), player.cutOff]).toEqual(['occupied', undefined]);

    await expect(developer.kubectl('delete', 'pod', 'game-0')).rejects.toThrow('holdfast restart --pod game-0');
    await developer.holdfast('restart', '--pod=game-0', '--force');
    expect(await waitForWarning(developer, 'PlayersCutOff')).toContain('cuts off 1 player');
  });
}
