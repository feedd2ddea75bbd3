/** The developer ships new versions of several applications at once, with Helm. */
import { setTimeout as delay } from 'node:timers/promises';
import { formatErrorLine } from '../../../core/errors.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { gameImage } from '../../devstack/arena/image.ts';
import { waitFor } from '../../devstack/wait.ts';
import { type Application, VERSIONS } from '../applications.ts';
import { LONG_MATCH_MS, LONG_SESSION_MS } from '../load.ts';
import type { World } from '../world.ts';
import type { EventContext, RehearsalEvent } from './event.ts';

const EXIT_PAUSED = 3;
/** From the start of the command: enough for Helm to apply, and for the example's `settleSeconds`. */
const REVERT_MS = 15_000;
/** How long a person takes to see that a revert has failed. */
const NOTICE_MS = 30_000;

export const goodVersion: RehearsalEvent = {
  name: 'good-version',
  summary: 'a good version is shipped, and approved at each pause',
  async run(context) {
    const { fleet, shards, ddnet, guarded, shop } = context.applications;
    const shipCanary = async (application: Application): Promise<void> => {
      await application.deploy(VERSIONS.good);
      await waitForPause(context, application);
      await context.developer.holdfast('resume', application.target);
    };
    // It outlasts this rollout, and so meets the next event too.
    (await context.matches.hold()).endIn(LONG_MATCH_MS);
    for (const players of [context.ddnetPlayers, context.guardedPlayers]) (await players.hold()).endIn(LONG_SESSION_MS);
    const withoutPauses = [shards, ddnet, guarded].map((each) => each.deploy(VERSIONS.good));
    await Promise.all([shipCanary(fleet), shipCanary(shop), ...withoutPauses]);
  },
};

export const badVersion: RehearsalEvent = {
  name: 'bad-version',
  summary: 'a bad version is shipped, and reverted',
  async run(context) {
    const { fleet, shards, shop } = context.applications;
    const previous = shop.version;
    try {
      await Promise.all([fleet, shards, shop].map((each) => each.deploy(VERSIONS.bad)));
      await Promise.all([waitForPause(context, shop), waitForCrashedShard(context)]);
    } finally {
      await revertAll(context, previous);
    }
  },
};

async function revertAll(context: EventContext, version: number): Promise<void> {
  const { fleet, shards, shop } = context.applications;
  context.log('reverting');
  context.requests.withdraw(VERSIONS.bad, Date.now() + REVERT_MS);
  await Promise.all([
    revert(context, fleet, version, ['--rollback-on-failure']),
    // A rollback to a paused canary waits for the whole timeout.
    revert(context, shop, version, ['--rollback-on-failure', '--timeout=1m']),
    // A Release may hold its members for days, so no pipeline waits for it with Helm.
    revert(context, shards, version, []),
  ]);
}

export async function waitForPause({ developer }: World, { target }: Application): Promise<void> {
  const { code, stdout, stderr } = await developer.tryHoldfast('status', target, '--timeout=5m');
  if (code !== EXIT_PAUSED) throw new Error(`${target} did not pause: ${(stdout + stderr).trim().split('\n').at(-1)}`);
}

async function waitForCrashedShard({ developer }: World): Promise<void> {
  const hasCrashed = ({ spec, status }: Pod): boolean =>
    spec?.containers[0]?.image === gameImage(VERSIONS.bad) && (status?.containerStatuses?.[0]?.restartCount ?? 0) > 0;
  const check = async (): Promise<boolean> =>
    (await developer.get('pods', '--selector=!holdfast.dev/prewarm')).items.some(hasCrashed);
  await waitFor(check, { what: 'a crash of the test shard', intervalMs: 2_000 });
}

/** If Helm fails, a person forces the revert. */
export async function revert(
  context: EventContext,
  application: Application,
  version: number,
  flags: string[],
): Promise<void> {
  try {
    await application.deploy(version, ...flags);
  } catch (error) {
    context.log(`the revert of ${application.target} has failed: ${formatErrorLine(error)}`);
    await delay(NOTICE_MS);
    context.recordHelp('force a revert');
    await application.deploy(version, '--force-conflicts');
  }
}
