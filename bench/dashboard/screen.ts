/** What the `dashboard` part looks for in the browser. */
import type { Locator, Page } from 'playwright-core';
import { waitFor } from '../../devstack/wait.ts';
import { NAMESPACE } from '../workloads.ts';

/** Playwright's own waits back off to half a second, which is too coarse for a measurement. */
const POLL_INTERVAL_MS = 20;

export const workloadPath = (name: string): string => `/ns/${NAMESPACE}/gamedeployment/${name}`;

export const overviewRows = (page: Page): Locator => page.locator('main table tbody tr');

/** The pod counts of each revision. The table of pods is drawn with them, but folded. */
export const podCounts = (page: Page): Locator => page.getByRole('region', { name: 'Pods' }).locator('li');

/** The element that shows `count`, with or without a thousands separator. */
export function textWithCount(scope: Locator, count: number): Locator {
  const digits = count.toLocaleString('en-US').replaceAll(',', ',?');
  return scope.getByText(new RegExp(`(?<![\\d,])${digits}(?![\\d,])`));
}

/** Returns `performance.now()` of the moment at which all of `locators` were visible. */
export async function waitUntilShown(...locators: Locator[]): Promise<number> {
  for (const locator of locators) {
    const options = { what: `the display of ${locator}`, timeoutMs: 120_000, intervalMs: POLL_INTERVAL_MS };
    await waitFor(() => locator.first().isVisible(), options);
  }
  return performance.now();
}
