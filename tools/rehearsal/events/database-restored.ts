/** Temporal's database goes back to a backup, which knows nothing of an abort, a freeze and a stopped VM. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isClaimed } from '../../../core/claims/claim.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { DELAY_FINDING, OUTAGE_FINDING } from '../../../core/workload/outage/status.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { gameImage } from '../../devstack/arena/image.ts';
import { shopImage } from '../../devstack/gateway/shop.ts';
import { sampleDuring, waitFor } from '../../devstack/wait.ts';
import { VERSIONS } from '../applications.ts';
import { FLEET, SHOP } from '../manifests.ts';
import { backUpDatabase, restoreDatabase } from '../temporal-database.ts';
import type { World } from '../world.ts';
import type { EventContext, RehearsalEvent } from './event.ts';
import { revert, waitForPause } from './versions.ts';

/** How long the restored workflows get to do harm, before anyone sends them a command. */
const WATCH_MS = 30_000;
/** For the example's `settleSeconds`. */
const ROUTE_MS = 5_000;
const POLL = { intervalMs: 1_000, timeoutMs: 180_000 };

/** The Release gets no version, because a shard's update would fail joins, and no harm is allowed here. */
export const databaseRestored: RehearsalEvent = {
  name: 'database-restored',
  summary: "Temporal's database is restored from a backup that was taken before an abort",
  async run(context) {
    const { stack, developer, guests, applications, log } = context;
    const canaries = [applications.fleet, applications.shop];
    const stable = applications.fleet.version;
    const backup = join(stack.dir, 'temporal-backup');
    try {
      const shipping = canaries.map((each) => each.deploy(VERSIONS.aborted).then(() => waitForPause(context, each)));
      await Promise.all([...shipping, guests.startArchive()]);
      log('backing up the database');
      await backUpDatabase(context, backup);
      await Promise.all([abortCanaries(context), guests.stopArchive()]);
      await developer.holdfast('pause', applications.shards.target);
      await watchForRelapse(context, stable, async () => {
        log('restoring the database');
        await restoreDatabase(context, backup);
        await waitUntilCurrent(context);
        await delay(WATCH_MS);
        // The controller may have noticed the outage only after Temporal was back.
        await waitUntilCurrent(context);
        await checkDecisions(context);
        log('resuming the Release, and reverting');
        await developer.holdfast('resume', applications.shards.target);
        await revertCanaries(context, stable);
      });
    } catch (error) {
      // So that the next event can settle.
      await developer.tryHoldfast('resume', applications.shards.target);
      await revertCanaries(context, stable);
      throw error;
    }
    await guests.startArchive();
    await guests.stopArchive();
  },
};

const listPods = async ({ developer }: World): Promise<Pod[]> =>
  (await developer.get('pods', '--selector=!holdfast.dev/prewarm')).items;
const imageOf = ({ spec }: Pod): string => spec.containers[0]?.image ?? '';
const imagesOf = (version: number): string[] => [gameImage(version), shopImage(String(version))];

/** Returns when only matches that had begun still run the version. */
async function abortCanaries(world: World): Promise<void> {
  const { fleet, shop } = world.applications;
  await Promise.all([fleet, shop].map(({ target }) => world.developer.holdfast('abort', target)));
  const isLeft = (pod: Pod): boolean =>
    imagesOf(VERSIONS.aborted).includes(imageOf(pod)) && isActive(pod) && !isClaimed(pod);
  await waitFor(async () => !(await listPods(world)).some(isLeft), { what: 'the end of the canaries', ...POLL });
  world.requests.withdraw(VERSIONS.aborted, Date.now() + ROUTE_MS);
}

async function revertCanaries(context: EventContext, version: number): Promise<void> {
  const { fleet, shop } = context.applications;
  await Promise.all([fleet, shop].map((each) => revert(context, each, version, [])));
  for (const { target } of [fleet, shop]) await context.developer.holdfast('status', target, '--timeout=3m');
}

/** @throws Error if a pod gets another version than `stable` during the action, or the stopped VM starts. */
async function watchForRelapse(world: World, stable: number, action: () => Promise<void>): Promise<void> {
  const unwanted = Object.values(VERSIONS).flatMap((version) => (version === stable ? [] : imagesOf(version)));
  const listUnwanted = async (): Promise<string[]> =>
    (await listPods(world))
      .filter((pod) => unwanted.includes(imageOf(pod)))
      .map((pod) => `pod ${pod.metadata.name} got ${imageOf(pod)}`);
  const before = new Set(await listUnwanted());
  const findRelapses = async (): Promise<string[]> => {
    const { power } = await world.guests.archive.status();
    const pods = (await listUnwanted()).filter((each) => !before.has(each));
    return power?.state === 'Running' ? [...pods, 'the stopped VM was started'] : pods;
  };
  const relapses = new Set((await sampleDuring(action(), POLL.intervalMs, findRelapses)).flat());
  if (relapses.size > 0) throw new Error(`after the restore, ${[...relapses].join(', ')}`);
}

/** `holdfast get` shows these instead of an abort. A fleet stays `WorkflowDelayed` for a minute after an outage. */
const OUTAGE_REASONS = new Set<string | undefined>([OUTAGE_FINDING.reason, DELAY_FINDING.reason]);

/** Returns when the workflows are in charge again. */
async function waitUntilCurrent({ observer }: World): Promise<void> {
  const since = Date.now();
  const isCurrent = async (): Promise<boolean> => {
    const { at = 0, rows } = observer.observations.at(-1) ?? {};
    return (
      at > since &&
      rows !== undefined &&
      Object.values(rows).every(({ stale, reason }) => !stale && !OUTAGE_REASONS.has(reason))
    );
  };
  await waitFor(isCurrent, { what: 'the end of the outage', ...POLL });
}

/** @throws Error if the abort or the freeze is forgotten. */
async function checkDecisions({ developer, observer, applications }: World): Promise<void> {
  const { rows = {} } = observer.observations.at(-1) ?? {};
  for (const key of [`GameDeployment/${FLEET}`, `Deployment/${SHOP}`])
    if (rows[key]?.reason !== 'RolloutAborted') throw new Error(`after the restore, ${key} is ${rows[key]?.state}`);
  const { status } = await developer.get(applications.shards.target);
  if (status.freeze === undefined) throw new Error('after the restore, the Release is no longer frozen');
}
