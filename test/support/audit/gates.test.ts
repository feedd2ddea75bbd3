/** Tests the invariant on readiness gates on synthetic audit logs. */
import { describe } from 'vitest';
import { fivePods, testCases, updateInPlace } from './cases.ts';
import type { AuditLogBuilder } from './log-builder.ts';

function withRequest(log: AuditLogBuilder, metadata: object): AuditLogBuilder {
  Object.assign(log.events.at(-1)!, { requestObject: { metadata } });
  return log;
}

const patched = () => updateInPlace(fivePods(), ['a'], 'r1');

/** The old container is still reported. */
const observed = (observedGeneration: number, isReady: boolean) =>
  patched()
    .change('a', 'kubelet', (pod) => {
      pod.metadata.generation = 2;
      pod.status = { ...pod.status, observedGeneration };
      pod.status.conditions!.find(({ type }) => type === 'Ready')!.status = isReady ? 'True' : 'False';
    })
    .setGate('a', 'True');

describe('gate: writes that open a readiness gate', () => {
  testCases([
    {
      name: 'allows opening it after the restart',
      log: () => withRequest(patched().report('a', true, 'a-2').setGate('a', 'True'), { resourceVersion: '1' }),
      want: [],
    },
    {
      name: 'reports opening it before the restart',
      log: () => patched().setGate('a', 'True'),
      want: ['gate games/a'],
    },
    { name: 'allows opening it once the kubelet has the patch', log: () => observed(2, false), want: [] },
    {
      name: 'reports opening it before the kubelet has the patch',
      log: () => observed(1, false),
      want: ['gate games/a'],
    },
    {
      name: 'reports opening it while the old container is Ready',
      log: () => observed(2, true),
      want: ['gate games/a'],
    },
    {
      name: 'allows a write without a resourceVersion for a new pod',
      log: () => withRequest(fivePods({ replicas: 6 }).create('f').setGate('f', 'True'), { uid: 'f' }),
      want: [],
    },
    {
      name: 'reports such a write that undoes the False of an update',
      log: () => withRequest(fivePods().setGate('a', 'False').setGate('a', 'True'), { uid: 'a' }),
      want: ['gate games/a'],
    },
  ]);
});
