/** The developer ships a fatal setting with Helm, and changes nothing but the ConfigMap. */
import { setTimeout as delay } from 'node:timers/promises';
import { GAME_PORTS } from '../../devstack/arena/client.ts';
import { waitFor } from '../../devstack/wait.ts';
import { FLEET } from '../manifests.ts';
import type { World } from '../world.ts';
import type { RehearsalEvent } from './event.ts';
import { waitForPause } from './versions.ts';

const GOOD = { CONTAINER_PORT_PLAYERS: String(GAME_PORTS.players) };
/** The server cannot listen on this, and exits. */
const BAD = { CONTAINER_PORT_PLAYERS: '70000' };
/** Claims use up the buffer twice in this time. So they are refused unless new servers get the stable setting. */
const NOTICE_MS = 40_000;

export const badConfig: RehearsalEvent = {
  name: 'bad-config',
  summary: "a fatal setting is shipped in the fleet's ConfigMap, and reverted",
  async run(context) {
    const { applications, matches, log } = context;
    const match = await matches.hold();
    try {
      await addConfigField(context);
      log('shipping the fatal setting');
      await applications.fleet.configure(BAD);
      await waitForFailedStart(context);
      await delay(NOTICE_MS);
    } finally {
      log('reverting');
      await applications.fleet.configure(GOOD, '--rollback-on-failure').finally(() => match.endIn(0));
    }
  },
};

/** The set-up cannot do this, because it may install a release that refuses the field. */
async function addConfigField(world: World): Promise<void> {
  const { fleet } = world.applications;
  await fleet.configure(GOOD);
  await waitForPause(world, fleet);
  await world.developer.holdfast('resume', fleet.target);
  await world.developer.holdfast('status', fleet.target, '--timeout=3m');
}

/** The first crash of a canary pod pauses its step. */
async function waitForFailedStart({ observer }: World): Promise<void> {
  const isReported = async (): Promise<boolean> =>
    observer.observations.at(-1)?.rows?.[`GameDeployment/${FLEET}`]?.reason === 'PausedByStepBasedHook';
  await waitFor(isReported, { what: 'the report of the failed canary', intervalMs: 1_000, timeoutMs: 120_000 });
}
