/** Plans edits of a VM, applies them, and compares the plan with the boots and the size that follow. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';
import { aVm, planInProcess } from './fixture.ts';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane();
});
afterAll(() => plane?.stop());

const sized = (vcpus: number) => ({ resources: { vcpus, memoryMiB: 256 } });
const status = (phase: string, bootCount: number, vcpus: number) => ({
  phase,
  bootCount,
  placement: { machine: { vcpus } },
});
const RESTART_REQUIRED = { conditions: expect.arrayContaining([expect.objectContaining({ type: 'RestartRequired' })]) };
const restart = { id: 'first' };

const EDITS: [spec: object, planned: object, outcome: object][] = [
  [{}, { power: 'create' }, status('Running', 1, 1)],
  [
    sized(2),
    { power: 'none', machineChange: { appliesAt: 'nextRestart' } },
    { ...status('Running', 1, 1), ...RESTART_REQUIRED },
  ],
  [{ ...sized(2), restart }, { power: 'restart', machineChange: { appliesAt: 'now' } }, status('Running', 2, 2)],
  [
    { ...sized(2), restart, powerState: 'Stopped' },
    { power: 'stop', machineChange: undefined },
    status('Stopped', 2, 2),
  ],
  // Without the field, the default applies again.
  [{ ...sized(1), restart }, { power: 'start', machineChange: { appliesAt: 'now' } }, status('Running', 3, 1)],
];

test('a VM boots and changes its size when the plan says so', async () => {
  for (const [spec, planned, outcome] of EDITS) {
    const manifest = aVm('db', spec);
    for (const mode of ['server', 'client'] as const)
      expect(await planInProcess({ cluster: plane.client }, manifest, mode)).toMatchObject([{ vm: planned }]);
    await plane.apply(manifest);
    await plane.whenStatus('db', outcome);
  }
});
