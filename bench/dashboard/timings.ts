/** How long the dashboard takes to show a page and a change. */
import type { Browser, Page } from 'playwright-core';
import type { Dashboard } from '../../devstack/dashboard.ts';
import type { Operator } from '../../devstack/operator.ts';
import { collectionPath, gameDeployments, pods } from '../../kubernetes/resource-types.ts';
import { median } from '../statistics.ts';
import { NAMESPACE } from '../workloads.ts';
import { type DashboardSize, LARGE, podName } from './objects.ts';
import { overviewRows, podCounts, textWithCount, waitUntilShown, workloadPath } from './screen.ts';

export const ROUNDS = 5;

export interface Session extends Pick<Operator, 'stack' | 'cluster'> {
  browser: Browser;
  dashboard: Dashboard;
  size: DashboardSize;
}

export interface Duration {
  medianMs: number;
  maxMs: number;
}

export interface OverviewTimings {
  shown: Duration;
  change: Duration;
  list: Duration;
  /** As transferred. */
  scriptBytes: number;
}

export interface WorkloadTimings {
  status: Duration;
  pods: Duration;
  change: Duration;
  list: Duration;
}

export async function timeOverview(session: Session): Promise<OverviewTimings> {
  const { cluster, size } = session;
  const rounds = await repeat(session, '/', async (page, startedAt, round) => {
    const main = page.locator('main');
    const shownMs = (await waitUntilShown(overviewRows(page), textWithCount(main, size.workloads))) - startedAt;
    const scriptBytes = await page.evaluate<number>(SCRIPT_BYTES);
    const image = `bench/changed:${round}`;
    const patch = { kind: 'merge', body: { status: { images: [image] } } } as const;
    const writtenAt = performance.now();
    await cluster.patch(gameDeployments, { namespace: NAMESPACE, name: 'workload-0' }, patch, {
      subresource: 'status',
    });
    const changeMs = (await waitUntilShown(overviewRows(page).getByText(image))) - writtenAt;
    return { shownMs, changeMs, scriptBytes, listMs: await timeList(session, collectionPath(gameDeployments)) };
  });
  return {
    shown: summarize(rounds, 'shownMs'),
    change: summarize(rounds, 'changeMs'),
    list: summarize(rounds, 'listMs'),
    scriptBytes: Math.max(...rounds.map(({ scriptBytes }) => scriptBytes)),
  };
}

export async function timeWorkload(session: Session): Promise<WorkloadTimings> {
  const { cluster, size } = session;
  const listPath = `${collectionPath(pods, NAMESPACE)}?labelSelector=app=${LARGE}`;
  const rounds = await repeat(session, workloadPath(LARGE), async (page, startedAt, round) => {
    const statusMs = (await waitUntilShown(textWithCount(page.locator('main'), size.pods))) - startedAt;
    const podsMs = (await waitUntilShown(podCounts(page))) - startedAt;
    const patch = {
      kind: 'strategic',
      body: { status: { conditions: [{ type: 'Ready', status: 'False' }] } },
    } as const;
    const writtenAt = performance.now();
    await cluster.patch(pods, { namespace: NAMESPACE, name: podName(round) }, patch, { subresource: 'status' });
    const changeMs = (await waitUntilShown(podCounts(page).getByText(`${round + 1} not ready`))) - writtenAt;
    return { statusMs, podsMs, changeMs, listMs: await timeList(session, listPath) };
  });
  return {
    status: summarize(rounds, 'statusMs'),
    pods: summarize(rounds, 'podsMs'),
    change: summarize(rounds, 'changeMs'),
    list: summarize(rounds, 'listMs'),
  };
}

const SCRIPT_BYTES = `performance.getEntriesByType('resource')
  .filter(({ name }) => name.endsWith('.js'))
  .reduce((sum, { encodedBodySize }) => sum + encodedBodySize, 0)`;

/** Each round opens `path` with an empty browser cache. */
async function repeat<T>(
  { browser, dashboard }: Session,
  path: string,
  measure: (page: Page, startedAt: number, round: number) => Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const page = await browser.newPage();
    const startedAt = performance.now();
    await page.goto(dashboard.urlOf(path), { waitUntil: 'commit' });
    results.push(await measure(page, startedAt, round));
    await page.close();
  }
  return results;
}

/** One request for all objects, until its JSON is parsed. */
async function timeList({ stack }: Session, path: string): Promise<number> {
  const startedAt = performance.now();
  const { status } = await stack.api('GET', path);
  if (status !== 200) throw new Error(`GET ${path} returned ${status}`);
  return performance.now() - startedAt;
}

function summarize<K extends string>(rounds: readonly Record<K, number>[], key: K): Duration {
  const values = rounds.map((round) => round[key]);
  return { medianMs: median(values), maxMs: Math.max(...values) };
}
