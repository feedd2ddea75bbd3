/** Numbered synchronous writes that the guest acknowledges on its console, which follows it from pod to pod. */
import { expect } from 'vitest';
import { readConsoleLog } from '../../../apps/vm-agent/console.ts';
import type { VmDefinition } from '../../../core/compute-node/protocol.ts';
import { runCommand, typeCommand, waitForShell } from './guest-shell.ts';
import { HostPod } from './host-pod.ts';

const LOOP = `i=0; while [ ! -e /run/stop ]; do i=$((i+1)); printf '%4095s\\n' $i >>/data/w && sync -d /data/w && echo "ack $i."; usleep 30000; done`;

export const acknowledged = ({ directories }: HostPod): number[] =>
  [...String(readConsoleLog(directories.run)).matchAll(/ack (\d+)\./g)].map(([, number]) => Number(number));

export async function waitForWrites(pod: HostPod): Promise<void> {
  const before = acknowledged(pod).length;
  await expect.poll(() => acknowledged(pod).length).toBeGreaterThan(before + 3);
}

export async function startWrites(pod: HostPod): Promise<void> {
  await typeCommand(pod, `(${LOOP}) &`);
  await waitForWrites(pod);
}

export async function bootWriter(definition: Partial<VmDefinition> = {}): Promise<HostPod> {
  const pod = await HostPod.boot(definition);
  await waitForShell(pod, 1);
  await startWrites(pod);
  return pod;
}

/** Ends the writes. A number that occurs twice in `writes` means that two copies of the guest have run. */
export async function expectWritesOn(pod: HostPod, writes: number[]): Promise<void> {
  expect(new Set(writes).size).toBe(writes.length);
  const count = `dd if=/data/w iflag=direct bs=1M 2>/dev/null | awk '$1 != NR { exit } { n = NR } END { print "intact=" n }'`;
  const output = await runCommand(pod, `touch /run/stop; wait; ${count}`);
  expect(Number(/intact=(\d+)/.exec(output)?.[1])).toBeGreaterThanOrEqual(Math.max(...writes));
}

/** The guest writes record N to block N of each data disk and of a file on its root disk, and then acknowledges it on its console. */
export async function startDataWrites(pod: HostPod): Promise<void> {
  const write = `printf '%4095s\\n' $i | dd of=$d bs=4096 seek=$((i-1)) iflag=fullblock oflag=direct conv=fsync 2>/dev/null`;
  const loop = `for d in /dev/vd[c-j]; do ${write} || exit; done; printf '%4095s\\n' $i >>/data/w && sync -d /data/w && echo "ack $i."; usleep 30000`;
  await typeCommand(pod, `(i=0; while [ ! -e /run/stop ]; do i=$((i+1)); ${loop}; done) &`);
  await waitForWrites(pod);
}

/** Ends the writes, and expects those of all `pods` on each disk. The last pod has the guest. */
export async function expectDataWrites(names: string[], ...pods: HostPod[]): Promise<void> {
  const count = `dd if=/dev/$d iflag=direct bs=1M count=16 2>/dev/null | tr -d '\\0' | awk '$1 != NR { exit } { n = NR } END { print n }'`;
  const list = `for d in $(ls /sys/block | grep 'vd[c-j]'); do echo $(cat /sys/block/$d/serial)=$(${count}); done`;
  const output = await runCommand(pods.at(-1)!, `touch /run/stop; wait; ${list}`);
  const found = [...output.matchAll(/(\w+)=(\d+)/g)];
  const writes = pods.flatMap(acknowledged);
  expect(new Set(writes).size).toBe(writes.length);
  expect(found.map(([, name]) => name)).toEqual(names);
  for (const [, , intact] of found) expect(Number(intact)).toBeGreaterThanOrEqual(Math.max(...writes));
}
