import { describe, expect, test } from 'vitest';
import { CLAIM_LABEL, PLAYERS_CLAIM, STATE_LABEL } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod, PodTemplateSpec } from '../../crds/kubernetes.ts';
import { Random } from '../../test/model/random.ts';
import { deepFreeze } from '../../test/support/deep-freeze.ts';
import { aWorkload, NOW, templateOf } from '../../test/support/fixtures/pods.ts';
import { seeds } from '../../test/support/tier.ts';
import { PLAYER_STATES, type PlayerState, withPlayerState } from '../pods/player-state.ts';
import { newControllerRevision } from '../revisions/revisions.ts';
import { REVISION_LABEL } from '../well-known-keys.ts';
import { type GameWorkloadState, previewGameWorkload } from './game-workload.ts';
import { createPod } from './simulated-pods.ts';
import type { WorkloadPreview } from './types.ts';

interface Edit {
  kind?: GameWorkload['kind'];
  pods?: number;
  /** The spec before and after the edit. */
  spec?: object;
  metadata?: object;
  from?: PodTemplateSpec;
  /** Fields that the edit sets. The default is a new image. */
  edit?: object;
  mapPod?: (pod: Pod, index: number) => Pod;
  state?: Partial<GameWorkloadState>;
}

const withContainer = (fields: object): PodTemplateSpec => ({
  ...templateOf(''),
  spec: { containers: [{ name: 'game', image: 'game:1', ...fields }] },
});
const IN_PLACE = { updateStrategy: { type: 'InplaceUpdate' } };
const NEW_ENV = { template: withContainer({ env: [{ name: 'TOKEN', value: 'hunter2' }] }) };

function preview(options: Edit): WorkloadPreview {
  const { kind = 'GameDeployment', pods = 4, spec, from = templateOf('game:1'), mapPod = (pod) => pod } = options;
  const base = aWorkload({ replicas: pods, template: from, ...spec });
  const metadata = { ...base.metadata, ...options.metadata };
  const live = { ...base, kind, metadata, status: { currentRevision: 'r1', updateRevision: 'r1' } } as GameWorkload;
  const applied = {
    ...live,
    spec: { ...live.spec, ...(options.edit ?? { template: { ...from, spec: templateOf('game:2').spec } }) },
  };
  const revision = { name: 'r1', number: 1, template: from };
  const create = (index: number) =>
    createPod(live, revision, { act: 'create', pod: `lobby-${index}`, revision: 'r1', reason: '' }, NOW - 3_600_000);
  const state = {
    live,
    applied: applied as GameWorkload,
    pods: Array.from({ length: pods }, (_, index) => mapPod(create(index), index)),
    controllerRevisions: [newControllerRevision(live, 1, 'r1')],
    nodes: {},
    hookTemplates: {},
    nowMs: NOW,
    ...options.state,
  };
  deepFreeze(state);
  return previewGameWorkload(state);
}

const totalsOf = (edit: Edit) =>
  Object.fromEntries(Object.entries(preview(edit).totals).filter(([, count]) => count > 0));
const cpu = (requests: string, limits: string) =>
  withContainer({ resources: { requests: { cpu: requests, memory: '1Gi' }, limits: { cpu: limits, memory: '1Gi' } } });
const HOT = { updateStrategy: { type: 'HotPatchUpdate', maxSurge: 1 } };
const WITH_LOADER = {
  ...templateOf('game:1'),
  metadata: {
    labels: { app: 'lobby' },
    annotations: { 'holdfast.dev/hot-patch': '{"container":"game","paths":["/rules"],"signal":"SIGHUP"}' },
  },
};

test.for<[string, Edit, object]>([
  ['no edit', { edit: {} }, {}],
  ['an image under RollingUpdate', {}, { recreate: 4 }],
  ['an image in place', { spec: IN_PLACE }, { restart: 4 }],
  ['a variable', { spec: IN_PLACE, edit: NEW_ENV }, { recreate: 4 }],
  [
    'a switch to in place, for pods without the gate',
    { edit: { ...IN_PLACE, template: templateOf('game:2') } },
    { recreate: 4 },
  ],
  [
    'a surge in place',
    { spec: { updateStrategy: { type: 'InplaceUpdate', maxSurge: 1, maxUnavailable: 0 } } },
    { restart: 3, surgeDelete: 1, create: 1 },
  ],
  [
    'a surge of ordinals',
    {
      kind: 'GameStatefulSet',
      spec: { podManagementPolicy: 'Parallel', updateStrategy: { rollingUpdate: { maxSurge: 1 } } },
    },
    { recreate: 4, surgeDelete: 1, create: 1 },
  ],
  [
    'a scale-in during a surge',
    { pods: 10, spec: { updateStrategy: { maxSurge: 2, maxUnavailable: 3 } }, edit: { ...NEW_ENV, replicas: 6 } },
    { recreate: 6, scaleIn: 4 },
  ],
  ['an unfinished scale-in', { spec: { replicas: 2, updateStrategy: { maxSurge: 1 } }, edit: {} }, { scaleIn: 2 }],
  ['podsToDelete', { edit: { scaleStrategy: { podsToDelete: ['lobby-1'] } } }, { scaleIn: 1, create: 1 }],
  ['reserveOrders', { kind: 'GameStatefulSet', edit: { reserveOrders: [1] } }, { scaleIn: 1, create: 1 }],
  ['CPU', { spec: IN_PLACE, from: cpu('1', '1'), edit: { template: cpu('2', '2') } }, { resize: 4 }],
  [
    'CPU with another QoS class',
    { spec: IN_PLACE, from: cpu('1', '1'), edit: { template: cpu('1', '2') } },
    { recreate: 4 },
  ],
  ['a hot patch with the loader', { spec: HOT, from: WITH_LOADER }, { hotPatch: 4 }],
  ['a hot patch without it', { spec: { updateStrategy: { type: 'HotPatchUpdate' } } }, { restart: 4 }],
  ['a new object', { state: { live: undefined, pods: [], controllerRevisions: [] } }, { create: 4 }],
])('counts %s', ([, edit, totals]) => {
  expect(totalsOf(edit)).toEqual(totals);
});

test('gives each step its pods, hooks and pauses, and no value', () => {
  const steps = [
    { partition: 3 },
    { hook: { templateName: 'logins', args: [{ name: 'key', value: 'hunter2' }] }, pause: {} },
  ];
  const spec = {
    updateStrategy: { type: 'InplaceUpdate', canary: { steps } },
    preDeleteUpdateStrategy: { hook: { templateName: 'no-players' } },
  };
  const result = preview({ kind: 'GameStatefulSet', spec, edit: NEW_ENV });
  const group = { action: 'recreate', reason: 'containers[game].env cannot change in place', hookBefore: 'no-players' };
  expect(result.steps).toMatchObject([
    { index: 0, pods: [{ ...group, pods: ['lobby-3'] }] },
    { index: 1, pods: [], hook: 'logins', pause: {} },
    { pods: [{ ...group, pods: ['lobby-2', 'lobby-1', 'lobby-0'] }] },
  ]);
  expect(result.blockers.map(({ message }) => message)).toEqual(
    ['no-players', 'logins'].map((name) => expect.stringContaining(`HookTemplate ${name}`)),
  );
  expect(JSON.stringify(result)).not.toContain('hunter2');
});

test.for<[string, Edit]>([
  ['Paused', { spec: { updateStrategy: { paused: true } } }],
  ['Release', { metadata: { labels: { 'holdfast.dev/release': 'shards' } } }],
])('scales at once while %s, and updates the new pods too afterwards', ([reason, edit]) => {
  expect(preview({ ...edit, edit: { ...NEW_ENV, replicas: 6 } }).steps).toMatchObject([
    { pods: [{ action: 'create', count: 2 }], waitsFor: [reason] },
    { pods: [{ action: 'recreate', count: 6, pods: { length: 4 } }] },
  ]);
});

test.for([1, 2, 5, 9])('an update in place with maxSurge %i disrupts each pod once, after its hook', (maxSurge) => {
  for (const maxUnavailable of [0, 1, 7]) {
    const spec = {
      updateStrategy: { type: 'InplaceUpdate', maxSurge, maxUnavailable, canary: { steps: [{ partition: 4 }] } },
      preInplaceUpdateStrategy: { hook: { templateName: 'drain' } },
    };
    const groups = preview({ pods: 7, spec }).steps.flatMap(({ pods }) => pods);
    const disrupted = groups.filter(({ action }) => action !== 'create');
    expect(disrupted.flatMap(({ count, hookBefore }) => Array(count).fill(hookBefore))).toEqual(Array(7).fill('drain'));
  }
});

test('names the hook before a hot patch without the loader', () => {
  const spec = {
    updateStrategy: { type: 'HotPatchUpdate' },
    preDeleteUpdateStrategy: { hook: { templateName: 'save' } },
  };
  expect(preview({ spec }).steps).toMatchObject([{ pods: [{ action: 'restart', count: 4, hookBefore: 'save' }] }]);
});

test('the return of a member waits for its Release, unless it finishes an abort', () => {
  const metadata = { labels: { 'holdfast.dev/release': 'shards' } };
  const [stable, edited] = [
    aWorkload({ template: templateOf('game:0') }),
    aWorkload({ template: templateOf('game:1') }),
  ];
  const controllerRevisions = [newControllerRevision(stable, 1, 'r0'), newControllerRevision(edited, 2, 'r1')];
  const stepsAfter = (reason: string) => {
    const conditions = [{ type: 'Progressing', status: 'False' as const, reason }];
    const live = { ...edited, status: { currentRevision: 'r0', updateRevision: 'r1', conditions } };
    return preview({ metadata, edit: { template: stable.spec.template }, state: { live, controllerRevisions } }).steps;
  };
  const back = { pods: [{ action: 'recreate', count: 4 }] };
  expect(stepsAfter('ProgressDeadlineExceeded')).toMatchObject([{ pods: [], waitsFor: ['Release'] }, back]);
  expect(stepsAfter('RolloutAborted')).toMatchObject([back]);
});

test('changes nothing while suspended', () => {
  const { steps } = preview({ metadata: { annotations: { 'holdfast.dev/suspend': 'true' } }, edit: { replicas: 1 } });
  expect(steps).toMatchObject([{ pods: [], waitsFor: ['Suspended'] }, { pods: [{ action: 'scaleIn', count: 3 }] }]);
});

test.for<[object, string, number]>([
  [{ type: 'OnDelete' }, 'the update type is OnDelete', 0],
  [{ partition: '100%' }, 'the partition keeps them', 0],
  [{ type: 'InplaceUpdate', inPlaceUpdateStrategy: { fallback: 'Fail' } }, 'the rollout is blocked', 1],
])('says why %j leaves pods outdated', ([updateStrategy, reason, blockers]) => {
  const result = preview({ spec: { updateStrategy }, edit: NEW_ENV });
  expect(result).toMatchObject({ untouched: 4, outdated: { count: 4, reason }, blockers: { length: blockers } });
});

test('takes a broken pod first, and does not wait for one that stays', () => {
  const mapPod = (pod: Pod, index: number): Pod => (index === 2 ? { ...pod, status: { phase: 'Pending' } } : pod);
  expect(preview({ spec: { updateStrategy: { partition: 3 } }, mapPod }).steps[0]?.pods[0]?.pods).toEqual(['lobby-2']);
  expect(totalsOf({ kind: 'GameStatefulSet', mapPod, edit: { replicas: 6 } })).toEqual({ create: 2 });
});

describe('a large workload', () => {
  test.for(Array.from({ length: 24 }, (_, seed) => seed))('has the same counts with wider waves, seed %i', (seed) => {
    const random = new Random(seed);
    const budget = { maxUnavailable: 1 + random.below(2), maxSurge: random.below(3) };
    const canary = { steps: random.chance(0.5) ? [{ partition: '50%' }] : [] };
    const spec = {
      updateStrategy: {
        type: random.pick(['RollingUpdate', 'InplaceUpdate']),
        canary,
        ...budget,
        rollingUpdate: budget,
      },
      podManagementPolicy: random.pick(['OrderedReady', 'Parallel']),
      preDeleteUpdateStrategy: random.pick([{}, { hook: { templateName: 'drain' } }]),
    };
    const kind = seed % 2 === 0 ? 'GameDeployment' : 'GameStatefulSet';
    const edit = { template: templateOf('game:2'), replicas: 30 + random.below(20) };
    const [exact, fast] = [Number.POSITIVE_INFINITY, 0].map((exactPodVisits) =>
      totalsOf({ kind, pods: 40, spec, edit, state: { exactPodVisits } }),
    );
    expect(fast).toEqual(exact);
  });

  test('of 10,000 pods that move one at a time does not take 10,000 plans', () => {
    expect(totalsOf({ kind: 'GameStatefulSet', pods: 10_000, spec: IN_PLACE })).toEqual({ restart: 10_000 });
  });
});

describe('a fleet', () => {
  const withState = (pod: Pod, state: string, revision = 'r1'): Pod => {
    const labels = { ...pod.metadata.labels, [STATE_LABEL]: state, [REVISION_LABEL]: revision };
    return { ...pod, metadata: { ...pod.metadata, labels } };
  };
  /** Four free pods, and the claimed ones `lobby-0` and `lobby-1`, of which the first is left from an earlier rollout. */
  const fleet = (edit?: object, spec: object = {}, options: Edit = {}): Edit => ({
    pods: 6,
    spec: { replicas: 4, fleet: { maxPods: 20 }, ...spec },
    mapPod: (pod, index) => withState(pod, index < 2 ? 'claimed' : 'free', index === 0 ? 'r0' : 'r1'),
    edit,
    ...options,
  });
  const reasonsOf = (edit: Edit) => preview(edit).steps.flatMap(({ pods }) => pods.map(({ reason }) => reason));
  const HOOK = { preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } };
  const canary = { steps: [{ partition: '75%' }, { pause: {} }] };

  test.each([
    ['a recreation', fleet(), { recreate: 4 }],
    ['an update in place', fleet(undefined, IN_PLACE), { restart: 4 }],
    ['a surge', fleet(undefined, { updateStrategy: { maxSurge: 2, maxUnavailable: 0 } }), { recreate: 4 }],
    [
      'a canary with hooks',
      fleet(undefined, { ...HOOK, minReadySeconds: 5, updateStrategy: { canary } }),
      { recreate: 4 },
    ],
    ['a scale to zero', fleet({ replicas: 0 }), { scaleIn: 4 }],
    ['a scale-out up to maxPods', fleet({ replicas: 30 }), { create: 14 }],
    ['a lower maxPods', fleet({ fleet: { maxPods: 3 } }), { scaleIn: 3 }],
    ['a rollout without room', fleet({ fleet: { maxPods: 1 }, template: templateOf('game:2') }), { scaleIn: 4 }],
    ['expired claims', fleet({ fleet: { maxPods: 20, claimSeconds: 1 } }, HOOK), {}],
    ['the removal of spec.fleet', fleet({ fleet: undefined, template: templateOf('game:2') }), { recreate: 4 }],
  ])('keeps its claimed pods through %s', (_, edit, totals) => {
    expect(totalsOf(edit)).toEqual(totals);
    expect(preview(edit)).toMatchObject({ claimed: 2, outdated: undefined });
  });

  test('has no rollout for a match on an old revision', () => {
    expect(preview(fleet({}))).toMatchObject({ rollout: undefined, steps: [], untouched: 6, warnings: [] });
  });

  test('loses a claimed pod that podsToDelete names', () => {
    const edit = fleet({ scaleStrategy: { podsToDelete: ['lobby-1'] } });
    expect([totalsOf(edit), preview(edit).claimed]).toEqual([{ scaleIn: 1 }, 1]);
  });

  test('names maxPods and a cordoned node as reasons', () => {
    expect(reasonsOf(fleet({ fleet: { maxPods: 3 } }))).toEqual(['there are more pods than spec.fleet.maxPods']);
    const mapPod = (pod: Pod): Pod => ({ ...pod, spec: { ...pod.spec, nodeName: 'a' } });
    const edit: Edit = {
      edit: { fleet: { maxPods: 9 } },
      mapPod,
      state: {
        nodes: { a: { ready: true, leavingTaints: [{ key: 'karpenter.sh/disrupted', effect: 'NoSchedule' }] } },
      },
    };
    expect([totalsOf(edit), reasonsOf(edit)]).toEqual([
      { recreate: 4 },
      ['it is idle on a node that is cordoned or about to be removed'],
    ]);
  });

  const from = withContainer({ ports: [{ name: 'players', containerPort: 7000 }] });
  const hostPorts = [{ name: 'players', from: 7000, to: 7009 }];

  test.each([
    ['no more pods can be claimed', fleet({ fleet: undefined })],
    ['leaves room for 1 of 4', fleet({ fleet: { maxPods: 3 } })],
    ['expires 2 of the claims', fleet({ fleet: { maxPods: 20, claimSeconds: 1 } }, HOOK)],
    ['does not reach 6 of the existing', fleet({ hostPorts }, {}, { from })],
    ['does not reach 2 of the existing', fleet({ hostPorts, template: from })],
  ])('warns: %s', (text, edit) => {
    expect(preview(edit).warnings).toEqual([expect.stringContaining(text)]);
  });

  test.each([
    { type: 'RollingUpdate', maxUnavailable: 1 },
    { type: 'InplaceUpdate', maxUnavailable: 2, canary },
    { type: 'RollingUpdate', maxUnavailable: 0, maxSurge: 3, canary },
    { type: 'InplaceUpdate', maxUnavailable: 1, maxSurge: 2 },
  ])('has the same outcome with larger waves: %j', (updateStrategy) => {
    const [exact, fast] = [Number.POSITIVE_INFINITY, 0].map((exactPodVisits) => {
      const spec = { replicas: 38, fleet: { maxPods: 41 }, updateStrategy };
      return totalsOf(fleet(undefined, spec, { pods: 40, state: { exactPodVisits } }));
    });
    expect(fast).toEqual(exact);
  });
});

test.each([
  ['5Gi', [/data grow from 2Gi to 5Gi.*cannot be undone/]],
  ['1Gi', [/cannot shrink/]],
  ['2048Mi', []],
])('a claim template that changes from 2Gi to %s touches no pod', (size, expected) => {
  const sized = (storage: string) => ({
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: { resources: { requests: { storage } } } }],
  });
  const { warnings, untouched } = preview({ kind: 'GameStatefulSet', spec: sized('2Gi'), edit: sized(size) });
  expect([warnings, untouched]).toEqual([expected.map((text) => expect.stringMatching(text)), 4]);
});

describe('spec.players', () => {
  const players = { protocol: 'A2S', port: 27_015 };
  const ports = [{ containerPort: 27_015, protocol: 'UDP' }];
  const from = withContainer({ ports });
  const template = withContainer({ ports, image: 'game:2' });
  const FLEET = { fleet: { maxPods: 9 } };
  const served = (
    spec: object = {},
    edit: object = { template },
    states: PlayerState[] = ['occupied', 'silent', 'starting', 'empty'],
  ): Edit => ({
    ...{ from, edit, spec: { players, ...spec }, pods: states.length },
    mapPod: (pod, index) => withPlayerState(pod, states[index]),
  });

  test.for<[string, Edit, object]>([
    ['a recreation', served(), { recreate: 4 }],
    ['an update in place', served(IN_PLACE), { restart: 4 }],
    ['an ordered update', { ...served(IN_PLACE), kind: 'GameStatefulSet' }, { restart: 4 }],
    ['a scale to zero', served({}, { replicas: 0 }), { scaleIn: 4 }],
  ])('%s waits for occupied and silent servers, and needs no HookTemplate', ([, edit, totals]) => {
    const waitsForPlayers = { occupied: ['lobby-0'], silent: ['lobby-1'] };
    expect(preview(edit)).toMatchObject({ totals, waitsForPlayers, blockers: [], warnings: [], outdated: undefined });
  });

  test.for<[string, Edit, object]>([
    ['no edit', served({}, {}), { untouched: 4 }],
    ['a scale-in that finds empty servers', served({}, { replicas: 2 }), { totals: { scaleIn: 2 } }],
    [
      'a new label',
      served(IN_PLACE, { template: { ...from, metadata: { labels: { app: 'lobby', a: 'b' } } } }),
      { totals: { relabel: 4 } },
    ],
    ['a new fleet', served({}, FLEET), { claimed: 1, totals: { recreate: 0, create: 2 }, warnings: [] }],
    [
      'adding the field',
      { from, edit: { players, template } },
      { totals: { recreate: 4 }, warnings: [expect.stringContaining('not yet asked 4')] },
    ],
    [
      'removing it',
      served({}, { players: undefined, template }),
      { totals: { recreate: 4 }, warnings: [expect.stringContaining('players on lobby-0, lobby-1')] },
    ],
  ])('%s names no server to wait for', ([, edit, expected]) => {
    expect(preview(edit)).toMatchObject({ ...expected, waitsForPlayers: undefined, blockers: [] });
  });

  test("removing the field from a fleet ends Holdfast's own claims", () => {
    const mapPod = (pod: Pod): Pod => {
      Object.assign(pod.metadata.labels!, { [STATE_LABEL]: 'claimed', [CLAIM_LABEL]: PLAYERS_CLAIM });
      return withPlayerState(pod, 'occupied');
    };
    expect(preview({ ...served(FLEET), mapPod })).toMatchObject({ claimed: 4, waitsForPlayers: undefined });
    expect(totalsOf({ ...served(FLEET, { players: undefined, template }), mapPod })).toEqual({ recreate: 4 });
  });

  test('a fleet says that its silent server stays at the old revision', () => {
    expect(preview(served(FLEET)).outdated).toEqual({ count: 1, reason: 'a fleet keeps its silent servers' });
  });

  test("any mix of servers is updated to the end, except a fleet's silent ones", () => {
    for (const seed of seeds(1_000)) {
      const random = new Random(seed);
      const kind = random.pick(['GameDeployment', 'GameStatefulSet'] as const);
      const budget = { maxUnavailable: random.pick([0, 1, 2]), maxSurge: random.pick([0, 1]) };
      const type = random.pick(['InplaceUpdate', 'RollingUpdate']);
      const spec = {
        updateStrategy: {
          type,
          ...budget,
          rollingUpdate: budget,
          ...random.pick([{}, { canary: { steps: [{ partition: 2 }] } }]),
        },
        ...random.pick([{}, kind === 'GameDeployment' ? FLEET : { podManagementPolicy: 'Parallel' }]),
        ...random.pick([{}, { preDeleteUpdateStrategy: { hook: { templateName: 'save' } } }]),
      };
      const states = Array.from({ length: 4 }, () => random.pick(PLAYER_STATES)!);
      const edit = served(spec, { template, replicas: random.pick([2, 4, 5]) }, states);
      const kept = 'fleet' in spec ? states.filter((state) => state === 'silent').length : 0;
      expect(preview({ ...edit, kind }).outdated?.count ?? 0, `seed ${seed}`).toBeOneOf([0, kept]);
    }
  });
});

test.each([
  [['r0'], 'rollback', [undefined]],
  [[], undefined, [0, undefined]],
])('a revert with the previous revisions %j is previewed as %s', (previousRevisions, skipReason, indexes) => {
  const spec = { updateStrategy: { canary: { steps: [{ partition: 3, pause: {} }] } } };
  const [old, current] = ['game:0', 'game:1'].map((image) =>
    aWorkload({ replicas: 4, template: templateOf(image), ...spec }),
  );
  const live = { ...current!, status: { currentRevision: 'r1', updateRevision: 'r1', previousRevisions } };
  const controllerRevisions = [newControllerRevision(old!, 1, 'r0'), newControllerRevision(live, 2, 'r1')];
  const { rollout, steps } = preview({
    spec,
    edit: { template: old!.spec.template },
    state: { live, controllerRevisions },
  });
  expect([rollout?.toRevision, rollout?.skipReason, steps.map(({ index }) => index)]).toEqual([
    'r0',
    skipReason,
    indexes,
  ]);
});

test('adding spec.fleet replaces every pod', () => {
  const live = aWorkload({ replicas: 4, template: templateOf('game:1') });
  live.status = { replicas: 4, currentRevision: 'r1', updateRevision: 'r1' };
  const applied = { ...live, spec: { ...live.spec, fleet: { maxPods: 9 } } };
  expect(totalsOf({ state: { live, applied } })).toEqual({ recreate: 4 });
});

describe.each(['GameDeployment', 'GameStatefulSet'] as const)('%s', (kind) => {
  const listChanges = (options: Edit) => preview({ kind, ...options }).steps.flatMap(({ pods }) => pods);

  test.each(['RollingUpdate', 'InplaceUpdate', 'HotPatchUpdate', 'OnDelete'])(
    '%s ignores a new order of variables',
    (type) => {
      const env = [
        { name: 'B', value: '1' },
        { name: 'A', value: '2' },
      ];
      const edit = { template: withContainer({ env: env.toReversed() }) };
      expect(listChanges({ spec: { updateStrategy: { type } }, from: withContainer({ env }), edit })).toEqual([]);
    },
  );

  test('a limited hook is listed only for its causes', () => {
    const spec = { preDeleteUpdateStrategy: { hook: { templateName: 'hand-over' }, causes: ['ScaleIn'] } };
    const listHooks = (edit?: object) => listChanges({ spec, edit }).flatMap(({ hookBefore }) => hookBefore ?? []);
    expect([listHooks(), listHooks({ replicas: 3 })]).toEqual([[], ['hand-over']]);
  });
});

test('freeSeats adds the servers that its seats need', () => {
  const fleet = { maxPods: 9, claimsPerPod: 4 };
  const edit = { fleet: { ...fleet, freeSeats: { min: 12 } } };
  expect(totalsOf({ pods: 1, spec: { fleet }, edit })).toEqual({ create: 2 });
});
