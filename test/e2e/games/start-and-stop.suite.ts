/** What a game learns before it starts, and whether it gets to save when it stops. */
import { expect, test } from 'vitest';
import { getHostPorts } from '../../../core/pods/host-ports.ts';
import { ddnetImage, MINETEST_COMMAND, minetestImage } from '../../../tools/devstack/games/images.ts';
import type { Commands } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { createDeveloper, type Games } from './fixture.ts';
import { deploy, listWarnings, waitForImage, waitForWarning } from './steps.ts';
import { gamePort, SET } from './workloads.ts';

const SAVED_FILE = 'env_meta.txt';
const SWALLOWS_SIGTERM = `${MINETEST_COMMAND}; echo stopped`;

/** Returns the names of the world's files after the update. */
async function updateMinetest(developer: Commands, script: string, type: string): Promise<string> {
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const [pod] = await deploy(developer, SET, {
    spec: { updateStrategy: { type }, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }] },
    podSpec: { securityContext: { fsGroup: 1000 }, terminationGracePeriodSeconds: 30 },
    container: {
      image: minetestImage(1).name,
      command: ['sh', '-c', script],
      ports: [gamePort(30_000)],
      volumeMounts: [{ name: 'data', mountPath: '/data' }],
    },
  });
  await eventually('the world is loaded', () => developer.kubectl('logs', 'game-0'), {
    until: (log) => log.includes('listening on'),
  });
  await developer.setImage(SET, minetestImage(2).name);
  await waitForImage(developer, pod, minetestImage(2));
  await developer.waitFor(SET, 'Ready');
  return developer.kubectl('exec', 'game-0', '--', 'ls', '/data/world');
}

export function testStartAndStop(games: Games): void {
  test.concurrent.for(['InplaceUpdate', 'RollingUpdate'])(
    'a server that %s kills before it saves gets a Warning',
    async (type, context) => {
      const developer = await createDeveloper(games, context);
      expect(await updateMinetest(developer, SWALLOWS_SIGTERM, type)).not.toContain(SAVED_FILE);
      const warning = await waitForWarning(developer, 'KilledAfterGracePeriod');
      for (const word of ['game-0', 'exec', 'terminationGracePeriodSeconds']) expect(warning).toContain(word);
    },
  );

  test.concurrent('with exec in its script, the server saves and gets no Warning', async (context) => {
    const developer = await createDeveloper(games, context);
    expect(await updateMinetest(developer, `exec ${MINETEST_COMMAND}`, 'InplaceUpdate')).toContain(SAVED_FILE);
    expect(await listWarnings(developer, 'KilledAfterGracePeriod')).toEqual([]);
  });

  test.concurrent('an init container can wait for the address', async (context) => {
    const developer = await createDeveloper(games, context);
    const items = [{ path: 'address', fieldRef: { fieldPath: "metadata.annotations['holdfast.dev/address']" } }];
    const wait = {
      name: 'wait',
      image: ddnetImage(1).name,
      command: ['sh', '-c', 'until [ -s /pod/address ]; do sleep 1; done; cat /pod/address'],
      volumeMounts: [{ name: 'pod', mountPath: '/pod' }],
    };
    const podSpec = { volumes: [{ name: 'pod', downwardAPI: { items } }], initContainers: [wait] };
    const [pod] = await deploy(developer, SET, { podSpec });
    expect(JSON.parse(await developer.kubectl('logs', 'game-0', '--container=wait'))).toEqual({
      ports: { game: getHostPorts(pod).game },
      addresses: (await games.admin.get('node/real-1')).status.addresses,
    });
  });
}
