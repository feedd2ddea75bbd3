/** Lets a test migrate the qemu of a test pod. */
import { join } from 'node:path';
import type { QmpClient } from '../../../apps/vm-agent/qemu/qmp.ts';
import { GUEST_MEMORY_MIB } from '../../../tools/devstack/vm/guest.ts';
import { eventually } from '../../support/eventually.ts';
import type { TestPod } from './test-pod.ts';

export const monitorOf = (pod: TestPod): string => join(pod.directory, 'qmp.sock');
/** Under TCG, qemu 7.2 can corrupt the memory of a migration unless its size is uneven. */
export const movable = (pod: TestPod): string[] => [
  ...['-m', `${2 * GUEST_MEMORY_MIB * 1024 + 8}k`],
  ...['-qmp', `unix:${monitorOf(pod)},server=on,wait=off`],
];

export const waitForStatus = (qmp: QmpClient, wanted: string): Promise<unknown> =>
  eventually(`qemu is ${wanted}`, () => qmp.execute<{ status: string }>('query-status'), {
    until: ({ status }) => status === wanted,
  });
