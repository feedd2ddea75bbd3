import { describe, expect, it } from 'vitest';
import type { GameDeploymentSpec } from '../../../../crds/game-deployment.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { HookTemplate } from '../../../../crds/hook-template.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { aReadyPod, plan } from '../../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW } from '../../../../test/support/fixtures/pods.ts';
import type { Mark } from '../../../pods/marks.ts';
import {
  ATTEMPT_LABEL,
  GATE_CLOSED_REASON,
  MOVE_ANNOTATION,
  POD_UID_LABEL,
  READINESS_GATE,
} from '../../../well-known-keys.ts';

const drain = { metadata: { name: 'drain' }, spec: { metrics: [] } } as unknown as HookTemplate;
const marked = (mark: Partial<Mark>) =>
  aPod('r1')
    .annotated({ [MOVE_ANNOTATION]: JSON.stringify({ attempt: '90', hookRun: 'run', ...mark }) })
    .build();
const success = ({ metadata }: Pod) =>
  ({
    metadata: {
      name: 'run',
      creationTimestamp: iso(NOW - 1_000),
      labels: { [POD_UID_LABEL]: metadata.uid!, [ATTEMPT_LABEL]: '90' },
    },
    spec: { metrics: [] },
    status: { phase: 'Successful', finishedAt: iso(NOW - 500) },
  }) as unknown as HookRun;

type Type = NonNullable<GameDeploymentSpec['updateStrategy']>['type'];

/** Returns the moves for a marked pod whose pre-delete hook has succeeded. */
function movesOf(mark: Partial<Mark>, type: Type, replicas: number) {
  const pod = marked(mark);
  const spec: Partial<GameDeploymentSpec> = {
    replicas,
    updateStrategy: { type, maxUnavailable: 1 },
    preDeleteUpdateStrategy: { hook: { templateName: 'drain' } },
  };
  const given = replicas === 0 ? [pod] : [pod, ...Array.from({ length: replicas - 1 }, () => aReadyPod('r1'))];
  const { moves } = plan({ spec, hookTemplates: { drain }, pods: given, hookRuns: [success(pod)] });
  return moves.filter((move) => move.pod === pod.metadata.name);
}

describe('the scope of a successful hook', () => {
  it('a success for scale-in does not approve an in-place update', () => {
    expect(movesOf({ kind: 'scale-in' }, 'InplaceUpdate', 3)).toMatchObject([
      { act: 'mark', mark: { kind: 'update', revision: 'r2', attempt: '100' } },
    ]);
  });

  it.each([
    ['a scale-in', 'InplaceUpdate', 0, { kind: 'scale-in' }],
    ['an in-place update', 'InplaceUpdate', 3, { kind: 'update', revision: 'r2' }],
    ['a recreation', 'RollingUpdate', 3, { kind: 'update', revision: 'r2' }],
  ] as const)('a success for a superseded update does not approve %s', (_title, type, replicas, mark) => {
    expect(movesOf({ kind: 'update', revision: 'r0' }, type, replicas)).toMatchObject([{ act: 'mark', mark }]);
  });

  it.each<[string, Type, number, Partial<Mark>, string]>([
    ['in-place update that it ran for', 'InplaceUpdate', 3, { kind: 'update', revision: 'r2' }, 'close-gate'],
    ['scale-in that it ran for', 'InplaceUpdate', 0, { kind: 'scale-in' }, 'delete'],
    ['recreation that became a scale-in', 'RollingUpdate', 0, { kind: 'update', revision: 'r2' }, 'delete'],
    ['scale-in that became a recreation', 'RollingUpdate', 3, { kind: 'scale-in' }, 'delete'],
  ])('a success approves the %s', (_title, type, replicas, mark, act) => {
    expect(movesOf(mark, type, replicas).map((move) => move.act)).toEqual([act]);
  });
});

it.each([
  ['has passed its hook is patched', true, 'patch-images'],
  ['has no record of its hook gets it, because its game may have started since', false, 'mark'],
])('a pod behind its closed gate that %s', (_title, hasPassed, act) => {
  const gate = {
    type: READINESS_GATE,
    reason: GATE_CLOSED_REASON,
    message: 'r2',
    lastTransitionTime: iso(NOW - 10_000),
  };
  const pod = aPod('r1')
    .notReady(10_000)
    .condition({ ...gate, status: 'False' })
    .annotated(hasPassed ? marked({ kind: 'update', revision: 'r2' }).metadata.annotations! : {})
    .build();
  const spec: Partial<GameDeploymentSpec> = {
    updateStrategy: { type: 'InplaceUpdate' },
    preDeleteUpdateStrategy: { hook: { templateName: 'drain' } },
  };
  expect(plan({ spec, hookTemplates: { drain }, pods: [pod], hookRuns: [success(pod)] }).moves).toMatchObject([
    { act },
  ]);
});
