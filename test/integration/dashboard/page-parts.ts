/** Finds the parts of a page as a screen reader does, by role and name, and checks their text and layout. */
import type { Locator, Page } from 'playwright-core';
import { expect } from 'vitest';
import { findSeriousViolations } from '../../support/browser.ts';

export const button = (within: Page | Locator, name: string | RegExp): Locator =>
  within.getByRole('button', { name, exact: true });

export const link = (within: Page | Locator, name: string): Locator => within.getByRole('link', { name, exact: true });

/** A card, a group of the overview, or `State`, which has the command buttons. */
export const region = (page: Page, name: string): Locator => page.getByRole('region', { name, exact: true });

/** The visible text, with single spaces. Empty if nothing matches. */
export const textOf = async (locator: Locator): Promise<string> =>
  (await locator.allInnerTexts()).join(' ').replace(/\s+/g, ' ');

export const untilText = (locator: Locator, text: string | RegExp): Promise<void> =>
  expect.poll(() => textOf(locator)).toMatch(text);

export const untilButtons = (page: Page, labels: string[]): Promise<void> =>
  expect.poll(() => region(page, 'State').getByRole('button').allInnerTexts()).toEqual(labels);

/** The names in the overview, from top to bottom. */
export const untilRows = (page: Page, names: string[]): Promise<void> =>
  expect.poll(() => page.getByRole('rowheader').getByRole('link').allInnerTexts()).toEqual(names);

/** Presses a command button, and confirms its dialog. */
export async function confirm(page: Page, label: string, reason = ''): Promise<void> {
  await button(region(page, 'State'), label).click();
  await page.getByRole('textbox', { name: 'Reason' }).fill(reason);
  await button(page.getByRole('dialog'), label).click();
}

/** Unfolds everything. Expects no serious axe finding and no sideways scrolling, in both themes, narrow and wide. */
export async function expectAccessible(page: Page): Promise<void> {
  await page.getByText('Loading', { exact: true }).first().waitFor({ state: 'detached' });
  await page.evaluate(() => {
    for (const details of document.querySelectorAll('details')) details.open = true;
  });
  for (const width of [375, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    for (const colorScheme of ['dark', 'light'] as const) {
      await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
      const place = `${new URL(page.url()).pathname}, ${colorScheme}, ${width} px`;
      expect.soft(await findSeriousViolations(page), place).toEqual([]);
      expect.soft(await page.evaluate(() => document.documentElement.scrollWidth), place).toBeLessThanOrEqual(width);
    }
  }
}
