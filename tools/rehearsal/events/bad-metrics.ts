/** A version starts and stays ready, but fails requests. Only Prometheus can tell. */
import { readAttention } from '../../../core/outcome/attention.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { buildMeteredGame, findLastHookRun, GUIDE_TEMPLATE, meteredImage } from '../../../test/support/metered-game.ts';
import { sampleDuring, waitFor } from '../../devstack/wait.ts';
import { withPrometheus } from '../prometheus.ts';
import type { World } from '../world.ts';
import type { RehearsalEvent } from './event.ts';

const NAME = 'metered';
const TARGET = `gamedeployment/${NAME}`;
/** Twice what the guide's hook needs for three measurements, after the old process has ended. */
const POLL = { intervalMs: 1_000, timeoutMs: 280_000 };

export const badMetrics: RehearsalEvent = {
  name: 'bad-metrics',
  summary: 'Prometheus stops a canary that fails requests, and passes its fix',
  async run(world) {
    const { developer } = world;
    await withPrometheus(world, NAME, async () => {
      await developer.apply(GUIDE_TEMPLATE);
      await ship(world, 'good');
      try {
        // Until a pod of the first version is ready, the next version replaces it without a canary.
        await developer.holdfast('status', TARGET, '--timeout=3m');
        await shipBadVersion(world);
        await shipFix(world);
      } finally {
        await developer.kubectl('delete', TARGET, '--cascade=foreground', '--timeout=3m');
      }
    });
  },
};

const ship = ({ developer }: World, tag: string): Promise<unknown> =>
  developer.apply(buildMeteredGame(NAME, tag, { templateName: GUIDE_TEMPLATE.metadata.name }));

/** The pods whose container has started with this version. */
async function listRunning({ developer }: World, tag: string): Promise<string[]> {
  const { items }: { items: Pod[] } = await developer.get('pods', `--selector=app=${NAME}`);
  const runs = ({ status }: Pod): boolean =>
    status?.containerStatuses?.[0]?.image?.endsWith(meteredImage(tag)) ?? false;
  return items.filter(runs).map(({ metadata }) => metadata.name);
}

const waitUntilAllRun = (world: World, tag: string): Promise<unknown> =>
  waitFor(async () => (await listRunning(world, tag)).length === 2, { what: `both pods on "${tag}"`, ...POLL });

/** How many measurements of the latest rollout had each result. */
async function readMeasurements({ developer }: World): Promise<{ successful?: number; failed?: number }> {
  return (await findLastHookRun(developer, NAME))?.status?.metricResults?.[0] ?? {};
}

/** @throws Error unless failed measurements abort it at one pod, with no command. */
async function shipBadVersion(world: World): Promise<void> {
  const isAborted = async (): Promise<boolean> =>
    readAttention((await world.developer.get(TARGET)).status?.conditions)?.reason === 'RolloutAborted';
  await ship(world, 'bad');
  const abort = waitFor(isAborted, { what: 'the abort of the bad version', ...POLL });
  const updated = new Set((await sampleDuring(abort, POLL.intervalMs, () => listRunning(world, 'bad'))).flat());
  if (updated.size !== 1) throw new Error(`the bad version has reached ${updated.size} pods`);
  const { failed } = await readMeasurements(world);
  if (!failed) throw new Error('the bad version was aborted without a failed measurement');
  world.log(`the bad version is aborted after ${failed} failed measurements`);
  await waitUntilAllRun(world, 'good');
}

/** @throws Error unless it reaches both pods after a successful measurement, with no command. */
async function shipFix(world: World): Promise<void> {
  await ship(world, 'fix');
  await waitUntilAllRun(world, 'fix');
  const { successful, failed } = await readMeasurements(world);
  if (!successful || failed) throw new Error(`the fix had ${successful} successful measurements, and ${failed} failed`);
  world.log(`the fix has passed after ${successful} successful measurements`);
}
