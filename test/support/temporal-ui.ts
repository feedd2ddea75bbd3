/** Reads a run's page in Temporal's own UI, as an auditor would: no payload is opened. */
import type { Page } from 'playwright-core';

export interface RunRef {
  /** The origin of the UI, such as `http://127.0.0.1:8233`. */
  ui: string;
  workflowId: string;
  runId: string;
}

/** Loading the UI takes seconds of CPU time, so another tab of the same run is reached by its link. */
async function openTab(page: Page, { ui, workflowId, runId }: RunRef, tab: string): Promise<void> {
  if (page.url().includes(runId)) await page.locator(`a[href*="${runId}/${tab}"]`).first().click();
  else await page.goto(`${ui}/namespaces/default/workflows/${encodeURIComponent(workflowId)}/${runId}/${tab}`);
}

/** Returns the labels of the timeline's rows, once one of them matches `awaited`. */
export async function readTimeline(page: Page, run: RunRef, awaited: RegExp): Promise<string[]> {
  await openTab(page, run, 'timeline');
  const labels = page.locator('svg text');
  await labels.filter({ hasText: awaited }).first().waitFor({ state: 'attached' });
  return (await labels.allTextContents()).map((label) => label.trim());
}

/** Returns the rendered text of the run's summary and details, and the links and images in them. */
export async function readDetails(page: Page, run: RunRef): Promise<{ text: string; markup: string[] }> {
  await openTab(page, run, 'user-metadata');
  const bodies = [0, 1].map((index) => page.frameLocator('iframe').nth(index).locator('body'));
  for (const body of bodies) await body.locator('p, li').first().waitFor();
  const texts = await Promise.all(bodies.map((body) => body.allInnerTexts()));
  const markup = await Promise.all(bodies.map((body) => body.locator('a, img, script').allInnerTexts()));
  return { text: texts.flat().join('\n'), markup: markup.flat() };
}
