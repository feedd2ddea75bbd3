/** Whether the dashboard's server keeps memory or watches after its pages have closed. */
import type { Page } from 'playwright-core';
import type { Dashboard } from '../../devstack/dashboard.ts';
import type { Devstack } from '../../devstack/stack.ts';
import { waitFor } from '../../devstack/wait.ts';
import { readCollectedMemory } from '../heap.ts';
import { SMALL } from './objects.ts';
import { overviewRows, podCounts, waitUntilShown, workloadPath } from './screen.ts';

const SAMPLES = 5;
/** The other loads are of a small workload, which opens more watches and takes less time. */
const OVERVIEW_EVERY = 10;
/** A watch that is still open this long after its page has closed counts as kept. */
const WATCH_CLOSE_MS = 10_000;

export interface MemorySample {
  loads: number;
  heapMb: number;
  rssMb: number;
  /** Watches of the dashboard while the last page was open, and after it had closed. */
  watches: { open: number; closed: number };
}

/** `dashboard` must be new, and run with `PROBE_FLAGS`. */
export async function measurePageLoads(
  stack: Devstack,
  dashboard: Dashboard,
  page: Page,
  total: number,
): Promise<MemorySample[]> {
  const baseline = await countWatches(stack);
  const countOwn = async (): Promise<number> => (await countWatches(stack)) - baseline;
  const samples: MemorySample[] = [];
  for (let loads = 1; loads <= total; loads++) {
    const isOverview = loads % OVERVIEW_EVERY === 1;
    await page.goto(dashboard.urlOf(isOverview ? '/' : workloadPath(SMALL)), { waitUntil: 'commit' });
    await waitUntilShown(isOverview ? overviewRows(page) : podCounts(page));
    const open = loads % Math.ceil(total / SAMPLES) === 0 || loads === total ? await countOwn() : undefined;
    // Going to the same address again would only change the fragment, and load nothing.
    await page.goto('about:blank');
    if (open === undefined) continue;
    const options = { what: 'the end of all watches', timeoutMs: WATCH_CLOSE_MS };
    const closed = await waitFor(async () => (await countOwn()) <= 0, options).then(countOwn, countOwn);
    samples.push({ loads, ...(await readCollectedMemory(dashboard.server)), watches: { open, closed } });
  }
  return samples;
}

/** All watches that the API server is serving. Its own stay the same, and no other client is running. */
async function countWatches({ api }: Devstack): Promise<number> {
  const metrics = String((await api('GET', '/metrics')).body);
  const gauges = metrics.matchAll(/^apiserver_longrunning_requests\{.*verb="WATCH".*\} (\d+)$/gm);
  return [...gauges].reduce((sum, [, count]) => sum + Number(count), 0);
}
