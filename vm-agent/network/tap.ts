/** What the init container sets up and the agent then uses. The agent may be of a later version. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { InterfaceAddresses } from './addresses.ts';

export const TAP_DEVICE = 'tap0';

/** The address of the TAP device, where the agent serves DHCP. It is never seen outside the pod. */
export const DHCP_SERVER_ADDRESS = '169.254.67.1';
/** The source address that the guest's DHCP requests have when they reach the agent. */
export const DHCP_PEER_ADDRESS = '169.254.67.2';
export const DHCP_SERVER_PORT = 67;
export const DHCP_CLIENT_PORT = 68;

export interface TapSettings {
  addresses: InterfaceAddresses;
  hasVhostNet: boolean;
}

const settingsPath = (runDirectory: string): string => join(runDirectory, 'tap.json');

export async function writeTapSettings(runDirectory: string, settings: TapSettings): Promise<void> {
  // qemu can write to this directory, so root must not follow a link that is already there.
  await rm(settingsPath(runDirectory), { force: true });
  await writeFile(settingsPath(runDirectory), JSON.stringify(settings), { flag: 'wx', mode: 0o644 });
}

export async function readTapSettings(runDirectory: string): Promise<TapSettings> {
  return JSON.parse(await readFile(settingsPath(runDirectory), 'utf8'));
}
