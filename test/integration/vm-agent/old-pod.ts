/** Host pods with the agent of another release. */
import { join } from 'node:path';
import { LATEST_RELEASE, releaseOf } from '../../replay/releases.ts';
import { checkOut } from '../upgrade/release.ts';
import { startWrites } from './console-writer.ts';
import { waitForShell } from './guest-shell.ts';
import { HostPod } from './host-pod.ts';

async function start(pod: HostPod, version: string): Promise<HostPod> {
  pod.agentScript = join(await checkOut(releaseOf(version)), 'test/integration/vm-agent/agent-process.ts');
  await pod.start();
  return pod;
}

/** The target of a transfer, with the agent of the latest release. */
export const startOldPod = (): Promise<HostPod> => start(new HostPod({ requireDisk: true }), LATEST_RELEASE.version);

export async function bootOldWriter(version = LATEST_RELEASE.version): Promise<HostPod> {
  const pod = new HostPod();
  await pod.receiveGuestImage();
  await start(pod, version);
  pod.request('Running');
  await waitForShell(pod, 1);
  await startWrites(pod);
  return pod;
}
