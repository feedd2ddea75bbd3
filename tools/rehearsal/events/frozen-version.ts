/** A version answers and then freezes, while somebody plays on another server whose sidecar keeps crashing. */
import { readAttention } from '../../../core/outcome/attention.ts';
import { containerStatusOf } from '../../../core/pods/containers.ts';
import { type PlayerState, playerStateOf } from '../../../core/pods/player-state.ts';
import { isReady, keepsFailingToStart } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { ddnetImage } from '../../devstack/games/images.ts';
import { sampleDuring, waitFor } from '../../devstack/wait.ts';
import { checkVersion } from '../clients/client.ts';
import { buildRace, RACE, SIDECAR_CRASH_FILE } from '../manifests.ts';
import type { World } from '../world.ts';
import type { EventContext, RehearsalEvent } from './event.ts';

const TARGET = `gamedeployment/${RACE}`;
const FROZEN_IMAGE = ddnetImage('frozen').name;
/** Twice what the longest step takes: the canary's pause and the progress deadline. */
const POLL = { intervalMs: 1_000, timeoutMs: 130_000 };

/** The servers belong to a workload of this event, because a steady player on the canary would be cut off by the freeze. */
export const frozenVersion: RehearsalEvent = {
  name: 'frozen-version',
  summary: 'a version freezes beside an occupied server with a broken sidecar, and is aborted',
  async run(context) {
    const { developer, applications } = context;
    for (const hasProbe of [true, false]) {
      context.log(`the game has ${hasProbe ? 'a' : 'no'} readiness probe`);
      await developer.apply(buildRace(applications.ddnet.version, hasProbe));
      try {
        await developer.holdfast('status', TARGET, '--timeout=3m');
        await whilePlayingWithBrokenSidecar(context, () => shipFrozenVersion(context, hasProbe));
      } finally {
        await developer.kubectl('delete', TARGET, '--cascade=foreground', '--timeout=3m');
      }
    }
  },
};

const listPods = async ({ developer }: World): Promise<Pod[]> =>
  (await developer.get('pods', `--selector=app=${RACE}`)).items;

const waitForPod = (world: World, what: string, check: (pod: Pod) => boolean): Promise<Pod> =>
  waitFor(async () => (await listPods(world)).find(check), { what, ...POLL });

const isSamePod = (a: Pod, b: Pod): boolean => a.metadata.uid === b.metadata.uid;

/** The spec has a new image before the kubelet has restarted the container. */
const runs = (pod: Pod, image: string, state: PlayerState): boolean =>
  containerStatusOf(pod, 'game')?.image?.endsWith(image) === true && playerStateOf(pod) === state;

function hasBrokenSidecar(pod: Pod): boolean {
  const status = containerStatusOf(pod, 'sidecar');
  return status !== undefined && keepsFailingToStart(status);
}

/** @throws Error unless the server has its player and a crashing sidecar both before and after the action. */
async function whilePlayingWithBrokenSidecar(world: World, action: () => Promise<void>): Promise<void> {
  const { developer, ddnetPlayers, log } = world;
  const server = await waitForPod(world, 'the start of a server', isReady);
  const isOccupiedAndBroken = (pod: Pod): boolean =>
    isSamePod(pod, server) && playerStateOf(pod) === 'occupied' && hasBrokenSidecar(pod);
  const player = await ddnetPlayers.connect(server);
  try {
    await developer.kubectl('exec', server.metadata.name, '--container=game', '--', 'touch', SIDECAR_CRASH_FILE);
    await waitForPod(world, 'a crash loop of the sidecar on the occupied server', isOccupiedAndBroken);
    log(`${server.metadata.name} has a player, and its sidecar keeps crashing`);
    await action();
    if (player.cutOff !== undefined) throw new Error(`the player was cut off: ${player.cutOff}`);
    await waitForPod(world, 'a count of the player beside the crashing sidecar, after the abort', isOccupiedAndBroken);
  } finally {
    await player.leave();
  }
}

/** @throws Error if the version reaches any server but the canary. */
async function shipFrozenVersion(world: EventContext, hasProbe: boolean): Promise<void> {
  const listUpdated = async (): Promise<string[]> =>
    (await listPods(world))
      .filter(({ spec }) => spec.containers[0]?.image === FROZEN_IMAGE)
      .map(({ metadata }) => metadata.name);
  await world.developer.apply(buildRace('frozen', hasProbe));
  const updated = new Set((await sampleDuring(followCanary(world, hasProbe), POLL.intervalMs, listUpdated)).flat());
  if (updated.size !== 1) throw new Error(`the frozen version has reached ${[...updated].join(', ')}`);
}

/** With a probe it only watches, because the abort and the restart must need no command. */
async function followCanary(world: EventContext, hasProbe: boolean): Promise<void> {
  const { applications, ddnetPlayers, log } = world;
  const stable = applications.ddnet.version;
  const canary = await waitForPod(world, 'an answer of the canary', (pod) => runs(pod, FROZEN_IMAGE, 'empty'));
  log(`the canary ${canary.metadata.name} answers`);
  await waitForPod(
    world,
    'the freeze of the canary',
    (pod) => isSamePod(pod, canary) && runs(pod, FROZEN_IMAGE, 'silent'),
  );
  log('the canary is silent');
  await waitForAbortAtDeadline(world);
  const others = (await listPods(world)).filter((pod) => !isSamePod(pod, canary));
  if (!hasProbe) await runNamedCommand(world, canary);
  const restored = await waitForPod(
    world,
    'the return of the canary to the stable version',
    (pod) => !others.some((other) => isSamePod(pod, other)) && runs(pod, ddnetImage(stable).name, 'empty'),
  );
  const visitor = await ddnetPlayers.connect(restored);
  await visitor.leave();
  const problem = checkVersion(visitor.version, stable);
  if (problem !== undefined) throw new Error(`on the restored canary, ${problem}`);
  log('the canary serves the stable version again');
}

/** @throws Error unless the status names a command for the canary alone. */
async function runNamedCommand({ developer, log, recordHelp }: EventContext, canary: Pod): Promise<void> {
  const { message = '' } = readAttention((await developer.get(TARGET)).status?.conditions) ?? {};
  const args = /`holdfast (restart [^`]+)`/.exec(message)?.[1]?.split(' ') ?? [];
  const named = args.filter((_, index) => args[index - 1] === '--pod');
  if (named.join() !== canary.metadata.name) throw new Error(`the status names no command for the canary: ${message}`);
  log(`holdfast ${args.join(' ')}`);
  recordHelp('stop a frozen server');
  await developer.holdfast(...args);
}

async function waitForAbortAtDeadline({ observer, log }: World): Promise<void> {
  const findAbort = async (): Promise<string | undefined> => {
    const row = observer.observations.at(-1)?.rows?.[`GameDeployment/${RACE}`];
    return row?.reason === 'RolloutAborted' ? row.message : undefined;
  };
  const message = await waitFor(findAbort, { what: 'the report of the abort', ...POLL });
  log(message);
  if (!message.includes('progressDeadlineSeconds'))
    throw new Error(`the abort does not name the progress deadline: ${message}`);
}
