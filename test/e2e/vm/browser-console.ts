/** Uses the dashboard's serial console in Chromium, with the role `edit`. */
import { expect, onTestFinished } from 'vitest';
import { launchChromium } from '../../../tools/devstack/chromium.ts';
import { startDashboard } from '../../../tools/devstack/dashboard.ts';
import type { GuestVm } from '../../../tools/devstack/vm/guest-vm.ts';
import { createUser } from '../../integration/dashboard/browser-fixture.ts';
import { findSeriousViolations, NO_PROBLEMS, openPage } from '../../support/browser.ts';
import type { VmFixture } from './fixture.ts';

const EXPOSE_SOCKET = `WebSocket = class extends WebSocket {
  constructor(...args) { super(...args); window.lastSocket = this; }
}; undefined`;

export async function expectTypingToReachGuest({ stack }: VmFixture, vm: GuestVm): Promise<void> {
  const { kubeconfig } = await createUser(stack, 'typist', { roles: ['edit'], namespace: 'default' });
  const dashboard = await startDashboard({ kubeconfig });
  onTestFinished(() => dashboard.stop());
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const { page, problems } = await openPage(browser, dashboard.urlOf(`/ns/default/computenode/${vm.name}`));
  const screen = (): Promise<string | null> => page.locator('.xterm-rows').textContent();
  const connected = page.locator('.serial-console[data-state="connected"]');

  await vm.run('echo printed-earlier >/dev/ttyS0');
  await page.evaluate(EXPOSE_SOCKET);
  await page.getByRole('button', { name: 'Open console' }).click();
  await connected.waitFor();
  await page.evaluate('lastSocket.close()');
  await page.getByRole('button', { name: 'Reconnect' }).click();
  await connected.waitFor();
  await expect.poll(screen).toContain('printed-earlier');

  await page.keyboard.type('cat /proc/sys/kernel/random/boot_id\n');
  await expect.poll(screen).toContain(await vm.bootId());

  expect(await page.locator('.xterm :focus').count()).toBe(1);
  await page.keyboard.press('Control+]');
  expect(await page.locator('.xterm :focus').count()).toBe(0);
  expect(await findSeriousViolations(page)).toEqual([]);
  expect(problems).toEqual(NO_PROBLEMS);
}
