/**
 * The planner reads shared cache objects and must not mutate them. The inputs here are frozen, so a mutation throws.
 */
import { describe, expect, it } from 'vitest';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import { deepFreeze } from '../../../test/support/deep-freeze.ts';
import { aPod, iso, NOW, planInput, pods } from '../../../test/support/fixtures/pods.ts';
import {
  PARALLEL,
  statefulPods,
  statefulSetPlanInput,
  terminating,
  updating,
} from '../../../test/support/fixtures/stateful-sets.ts';
import { ATTEMPT_LABEL, MOVE_ANNOTATION, POD_UID_LABEL } from '../../well-known-keys.ts';
import { planGameDeployment } from './game-deployment/planner.ts';
import { planGameStatefulSet } from './game-stateful-set/planner.ts';

const DRAIN = { hook: { templateName: 'drain' } };
const hookTemplates = { drain: { metadata: { name: 'drain' }, spec: { metrics: [] } } as unknown as HookTemplate };

const marked = aPod('r1', 'lobby-0')
  .annotated({ [MOVE_ANNOTATION]: JSON.stringify({ kind: 'update', attempt: '90', hookRun: 'run-1', revision: 'r2' }) })
  .build();
const hookRuns = [
  {
    metadata: {
      name: 'run-1',
      creationTimestamp: iso(NOW - 1000),
      labels: { [POD_UID_LABEL]: marked.metadata.uid!, [ATTEMPT_LABEL]: '90' },
    },
    spec: { metrics: [] },
    status: { phase: 'Successful' },
  } as unknown as HookRun,
];
const withHook = { preDeleteUpdateStrategy: DRAIN };

describe('the planner does not mutate its input', () => {
  it.each([
    ['pods are missing', { spec: { replicas: 3 }, pods: pods(1, 'r2') }, 'create'],
    ['there are surplus pods', { spec: { replicas: 1 }, pods: pods(3, 'r2'), stableRevision: 'r2' }, 'delete'],
    [
      'pods are updated in place',
      { spec: { replicas: 2, ...updating({}, 'InplaceUpdate') }, pods: pods(2, 'r1') },
      'close-gate',
    ],
    ['a hook must run', { spec: { replicas: 2, ...withHook }, pods: pods(2, 'r1'), hookTemplates }, 'mark'],
    [
      'a hook has passed',
      { spec: { replicas: 2, ...withHook }, pods: [marked, ...pods(1, 'r1')], hookTemplates, hookRuns },
      'delete',
    ],
  ] as const)('GameDeployment: %s', (_title, changes, act) => {
    const input = planInput(changes as unknown as Parameters<typeof planInput>[0]);
    deepFreeze(input);
    expect(planGameDeployment(input).moves.map((move) => move.act)).toContain(act);
  });

  it.each([
    ['an ordinal is missing', { spec: { replicas: 3 }, pods: statefulPods('uu') }, 'create'],
    [
      'there are surplus pods',
      { spec: { replicas: 1, ...PARALLEL }, pods: statefulPods('uuu'), stableRevision: 'r2' },
      'delete',
    ],
    ['an old pod is broken', { spec: { replicas: 3, ...updating() }, pods: statefulPods('ooO') }, 'delete'],
    [
      'pods are updated in place',
      { spec: { replicas: 2, ...updating({}, 'InplaceUpdate') }, pods: statefulPods('oo') },
      'close-gate',
    ],
    ['a hook must run', { spec: { replicas: 2, ...withHook }, pods: statefulPods('oo'), hookTemplates }, 'mark'],
    [
      'the node of a terminating pod is gone',
      {
        spec: { replicas: 1 },
        ...{ updateRevision: 'r2', stableRevision: 'r2', nodes: {} },
        pods: [
          terminating(
            aPod('r2', 'lobby-0')
              .annotated({ 'pod.gamestatefulset.bkbcs.tencent.com/node-lost-force-delete': 'true' })
              .build(),
            NOW - 10_000,
          ),
        ],
      },
      'delete',
    ],
  ] as const)('GameStatefulSet: %s', (_title, changes, act) => {
    const input = statefulSetPlanInput(changes as unknown as Parameters<typeof statefulSetPlanInput>[0]);
    deepFreeze(input);
    expect(planGameStatefulSet(input).moves.map((move) => move.act)).toContain(act);
  });

  it('a mutation of the frozen input throws', () => {
    const input = planInput({ pods: pods(2, 'r1') });
    deepFreeze(input);
    expect(() => Object.assign(input.pods[0]!.metadata.labels!, { 'controller-revision-hash': 'r2' })).toThrow(
      TypeError,
    );
    expect(() => input.pods.reverse()).toThrow(TypeError);
  });
});
