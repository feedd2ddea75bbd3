/** Tests the minimum availability invariant on synthetic audit logs. */
import { describe } from 'vitest';
import { fivePods, testCases } from './cases.ts';
import { AuditLogBuilder } from './log-builder.ts';

describe('budget: disruptive writes', () => {
  testCases([
    { name: 'allows deleting one of five pods', log: () => fivePods().delete('a'), want: [] },
    {
      name: 'keeps the known pod status after a metadata-only response',
      log: () => fivePods().delete('a').touchMetadata('b', 'kube-controller-manager').delete('b'),
      want: ['budget games/b'],
    },
    { name: 'reports a second delete', log: () => fivePods().delete('a').delete('b'), want: ['budget games/b'] },
    {
      name: 'counts a readiness-gate-off patch as disruptive',
      log: () => fivePods().delete('a').setGate('b', 'False'),
      want: ['budget games/b'],
    },
    {
      name: 'counts a pod as unavailable after the readiness-gate-on patch until it is Ready',
      log: () => {
        const log = fivePods().setGate('a', 'False').report('a', false).setGate('a', 'True');
        return log.delete('b').report('a', true).advance(10).setGate('c', 'False');
      },
      want: ['budget games/b', 'budget games/c'],
    },
    {
      name: 'does not count an image patch while the readiness gate is False',
      log: () => fivePods().setGate('a', 'False').setImage('a', 'game:2', 'r1'),
      want: [],
    },
    {
      name: 'counts a pod patched with its readiness gate True as unavailable until it restarts',
      log: () => fivePods().setImage('a', 'game:2', 'r1').advance(9_000).delete('b'),
      want: ['budget games/b'],
    },
    {
      name: 'counts the pod as available after the restart',
      log: () => fivePods().setImage('a', 'game:2', 'r1').report('a', true, 'a-2').delete('b'),
      want: [],
    },
    {
      name: 'expects no restart if the container already runs the image',
      log: () => {
        const named = fivePods().change('a', 'kubelet', (pod) => {
          pod.status!.containerStatuses![0]!.image = 'game:2';
        });
        return named.setImage('a', 'game:2', 'r1').delete('b');
      },
      want: [],
    },
    {
      name: 'counts a pod as unavailable if its readiness gate is set True before the restart',
      log: () => {
        const early = fivePods().setGate('a', 'False').setImage('a', 'game:2', 'r1').setGate('a', 'True');
        return early.delete('b').report('a', true, 'a-2').report('b', false);
      },
      want: ['gate games/a', 'budget games/b'],
    },
    {
      name: 'allows deleting an unavailable pod',
      log: () => fivePods().delete('a').report('b', false, 'b-1').advance(6_000).delete('b'),
      want: [],
    },
    {
      name: 'allows deleting a terminating pod again',
      log: () => fivePods().delete('a').delete('a'),
      want: [],
    },
    {
      name: 'ignores deletes by other clients',
      log: () => fivePods().delete('a', 'kubectl/v1').delete('b', 'x'),
      want: [],
    },
    {
      name: 'ignores rejected writes',
      log: () => {
        const log = fivePods().delete('a').delete('b');
        log.events.at(-1)!.responseStatus = { code: 409 };
        return log;
      },
      want: [],
    },
    {
      name: 'replays in resourceVersion order, not log order',
      log: () => {
        const log = fivePods()
          .setGate('a', 'False')
          .report('a', false)
          .setGate('a', 'True')
          .report('a', true)
          .delete('b');
        log.events.reverse();
        return log;
      },
      want: [],
    },
  ]);
});

describe('budget: 5 s grace period for external changes', () => {
  const deleteAfterLoss = (ms: number, loss: (log: AuditLogBuilder) => AuditLogBuilder) =>
    loss(fivePods()).advance(ms).delete('b');
  const deleteAfterBudgetCut = (agoMs: number) => {
    const log = fivePods({ updateStrategy: { maxUnavailable: 2 } }).delete('a');
    return log
      .writeSpec({ replicas: 5, updateStrategy: { maxUnavailable: 1 } })
      .advance(agoMs)
      .delete('b');
  };
  testCases([
    { name: 'ignores an eviction 4 s ago', log: () => deleteAfterLoss(4_000, (s) => s.evict('a')), want: [] },
    {
      name: 'counts an eviction 6 s ago',
      log: () => deleteAfterLoss(6_000, (s) => s.evict('a')),
      want: ['budget games/b'],
    },
    { name: 'ignores a crash 4 s ago', log: () => deleteAfterLoss(4_000, (s) => s.report('a', false)), want: [] },
    {
      name: 'counts a crash 6 s ago',
      log: () => deleteAfterLoss(6_000, (s) => s.report('a', false)),
      want: ['budget games/b'],
    },
    {
      name: 'gives no grace period if the controller made the pod unready',
      log: () => fivePods().setGate('a', 'False').report('a', false).advance(1_000).delete('b'),
      want: ['budget games/b'],
    },
    {
      name: 'counts a crashed pod immediately once the controller deletes it',
      log: () => fivePods().report('a', false).delete('a').advance(1_000).delete('b'),
      want: ['budget games/b'],
    },
    {
      name: 'ignores maxUnavailable lowered 4 s ago',
      log: () => deleteAfterBudgetCut(4_000),
      want: [],
    },
    {
      name: 'applies maxUnavailable lowered 6 s ago',
      log: () => deleteAfterBudgetCut(6_000),
      want: ['budget games/b'],
    },
    {
      name: 'applies a lower replica count immediately',
      log: () =>
        fivePods()
          .writeSpec({ replicas: 3, updateStrategy: { maxUnavailable: 1 } })
          .delete('a')
          .delete('b')
          .delete('c'),
      want: [],
    },
  ]);
});

describe('budget: minReadySeconds', () => {
  const withNewPod = (ageMs: number) => {
    const log = new AuditLogBuilder().writeSpec({
      replicas: 2,
      minReadySeconds: 20,
      updateStrategy: { maxUnavailable: 1 },
    });
    return log.createReady(['a']).advance(60_000).createReady(['b']).advance(ageMs);
  };
  testCases([
    {
      name: 'counts a pod as unavailable before minReadySeconds',
      log: () => withNewPod(5_000).delete('a'),
      want: ['budget games/a'],
    },
    { name: 'counts a pod as available after minReadySeconds', log: () => withNewPod(21_000).delete('a'), want: [] },
    {
      name: 'allows deleting a pod that reached minReadySeconds 2 s ago',
      log: () => withNewPod(5_000).report('a', false).advance(17_000).delete('b'),
      want: [],
    },
    {
      name: 'reports deleting a pod that reached minReadySeconds 7 s ago',
      log: () => withNewPod(5_000).report('a', false).advance(22_000).delete('b'),
      want: ['budget games/b'],
    },
  ]);
});

describe('budget: maxUnavailable rounding', () => {
  const deleteThree = (updateStrategy: object | undefined, replicas = 5) =>
    fivePods({ replicas, updateStrategy: updateStrategy as never })
      .delete('a')
      .delete('b')
      .delete('c');
  testCases([
    { name: 'defaults to 25%, rounded up', log: () => deleteThree(undefined), want: ['budget games/c'] },
    {
      name: 'rounds down with surge',
      log: () => deleteThree({ maxUnavailable: '50%', maxSurge: 1 }),
      want: ['budget games/c'],
    },
    { name: 'rounds up without surge', log: () => deleteThree({ maxUnavailable: '50%', maxSurge: 0 }), want: [] },
    {
      name: 'allows one unavailable pod if both limits are zero',
      log: () => fivePods({ updateStrategy: { maxUnavailable: '0%' } }).delete('a'),
      want: [],
    },
  ]);
});
