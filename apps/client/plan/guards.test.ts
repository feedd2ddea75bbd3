import { expect, test } from 'vitest';
import { GUARD_LABEL, HOLDFAST_API_VERSION, PLAYERS_LABEL } from '../../../crds/api.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { ApiError } from '../../../kubernetes/errors.ts';
import type { ResourceType } from '../../../kubernetes/resource-types.ts';
import { parseManifests } from './documents.ts';
import { planApply } from './plan.ts';

const selector = { matchLabels: { app: 'world' } };
const metadata = { namespace: 'games', name: 'world', uid: 'world', generation: 1 };
const templateOf = (image: string) => ({
  metadata: { labels: selector.matchLabels },
  spec: { containers: [{ name: 'game', image }] },
});
const ownedBy = (kind: string, name: string) => [{ apiVersion: 'apps/v1', kind, name, uid: name, controller: true }];

const aWorkload = (kind: string, image: string, spec: object = {}) => ({
  ...{ apiVersion: 'apps/v1', kind, metadata },
  spec: { replicas: 2, selector, template: templateOf(image), ...spec },
});

const aGuard = (spec: object = {}) => ({
  ...{ apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata },
  spec: { selector, players: { protocol: 'A2S', port: 27015 }, ...spec },
});

interface Case {
  /** The players of each server, or its state if it gives no count. */
  servers?: (number | 'silent')[];
  /** `null` if there is none. */
  guard?: object | null;
  reason?: string;
  forbidden?: string;
  input?: object[];
  spec?: object;
  image?: string;
  /** The workload is a router, and these are the players of a server behind it. */
  behind?: number;
  /** No container of the router runs. */
  isDown?: boolean;
}

async function plan(kind: string, { servers = [2, 0], guard = aGuard(), reason = 'Guarding', ...rest }: Case = {}) {
  const { forbidden, input = [], spec, image = 'game:2' } = rest;
  const pods = servers.map((players, index) => ({
    metadata: {
      ...{ namespace: 'games', name: `world-${index}` },
      labels: {
        ...{ ...selector.matchLabels, 'controller-revision-hash': 'world-1' },
        ...(guard && {
          [GUARD_LABEL]: 'world',
          [PLAYERS_LABEL]: players === 'silent' ? players : players ? 'occupied' : 'empty',
        }),
      },
      ownerReferences: kind === 'Deployment' ? ownedBy('ReplicaSet', 'world-1') : ownedBy(kind, 'world'),
    },
    spec: templateOf('game:1').spec,
    status: { phase: 'Running', containerStatuses: [{ name: 'game', ready: true, state: { running: {} } }] },
  }));
  if (rest.behind !== undefined) {
    const labels = { app: 'game', [GUARD_LABEL]: 'world', [PLAYERS_LABEL]: rest.behind ? 'occupied' : 'empty' };
    const own = { name: 'game-0', labels, ownerReferences: ownedBy('StatefulSet', 'game') };
    for (const pod of pods) Object.assign(pod.metadata.labels, { [GUARD_LABEL]: 'Dependency' });
    pods.push({ ...pods[0]!, metadata: { ...pods[0]!.metadata, ...own } as never });
    if (rest.isDown) for (const pod of pods.slice(0, -1)) pod.status = { phase: 'Running', containerStatuses: [] };
  }
  const status = {
    observedGeneration: 1,
    conditions: [{ type: 'Protected', status: reason === 'Guarding' ? 'True' : 'False', reason }],
    servers: [
      ...servers.map((players, index) => ({
        pod: `world-${index}`,
        players: players === 'silent' ? undefined : players,
      })),
      { pod: 'game-0', players: rest.behind },
    ],
  };
  const live = aWorkload(kind, 'game:1');
  const setMetadata = { ...metadata, name: 'world-1', uid: 'world-1', ownerReferences: ownedBy(kind, 'world') };
  const stored: Record<string, object[]> = {
    pods,
    playerguards: guard ? [{ ...guard, status }] : [],
    [`${kind.toLowerCase()}s`]: [{ ...live, status: { updateRevision: 'world-1' } }],
    replicasets: [{ metadata: setMetadata, spec: live.spec }],
  };
  const refuse = (why: 'forbidden' | 'notFound') =>
    Promise.reject(new ApiError(why, { reason: why, status: 400, sent: true }));
  const client = {
    get: async ({ plural }: ResourceType) => stored[plural]?.[0] ?? (await refuse('notFound')),
    list: async ({ plural }: ResourceType) =>
      plural === forbidden ? await refuse('forbidden') : { items: stored[plural] ?? [] },
  } as unknown as KubernetesClient;
  const items = [aWorkload(kind, image, spec), ...input];
  const documents = parseManifests('input', Buffer.from(JSON.stringify({ apiVersion: 'v1', kind: 'List', items })));
  const request = { documents, namespace: 'games', isExplicit: false, forceConflicts: false, nowMs: 0 };
  const result = await planApply(client, { ...request, dryRun: 'client' });
  return { ...result, own: result.objects.find((each) => each.kind === kind) };
}

const A2S = aGuard().spec.players;
const DEPENDENT = aGuard({ selector: { matchLabels: { app: 'game' } }, dependencies: [{ selector }] });
const CASES: [string, Case, string, string][] = [
  ['players', { servers: [2, 1] }, 'yes', 'waits for 3 players on world-0, world-1'],
  ['empty servers', { servers: [0, 0] }, 'no', 'waits for no player, unless one joins first'],
  ['a silent server', { servers: ['silent', 0] }, 'unknown', 'may wait for an unknown number of players on world-0'],
  ['both', { servers: ['silent', 1] }, 'yes', '1 player on world-1, and an unknown number of players on world-0'],
  ['players behind it', { guard: DEPENDENT, behind: 4 }, 'yes', 'waits for 4 players on game-0'],
  ['nobody behind it', { guard: DEPENDENT, behind: 0 }, 'no', 'waits for no player'],
  ['no container that runs', { guard: DEPENDENT, behind: 4, isDown: true }, 'no', 'waits for no player'],
  [
    'a guard that stops naming it',
    {
      guard: DEPENDENT,
      behind: 4,
      input: [aGuard({ selector: DEPENDENT.spec.selector, dependencies: [{ selector: DEPENDENT.spec.selector }] })],
    },
    'notEnforced',
    'dependencies',
  ],
  ['a new limit', { input: [aGuard({ players: { ...A2S, maxWaitSeconds: 60 } })] }, 'yes', 'at most 60 s'],
  ['a new query', { input: [aGuard({ players: { ...A2S, port: 1 } })] }, 'unknown', 'its new spec'],
  ['a new guard', { guard: null, input: [aGuard()] }, 'unknown', 'Apply it first'],
  ['a new selector', { input: [aGuard({ selector: { matchLabels: { app: 'other' } } })] }, 'notEnforced', 'selector'],
  ['no webhooks', { reason: 'NotEnforced' }, 'notEnforced', 'webhooks'],
  ['no right to read guards', { forbidden: 'playerguards' }, 'unknown', 'you may not read PlayerGuards'],
  [
    'only a hook',
    { guard: aGuard({ players: undefined, preDeleteHook: { templateName: 'save' } }) },
    'unknown',
    'runs hook save',
  ],
];

test.for(['Deployment', 'StatefulSet'].flatMap((kind) => CASES.map((each) => [kind, ...each] as const)))(
  'the update of a %s with %s',
  async ([kind, , setup, waits, text]) => {
    const { own, skipped } = await plan(kind, setup);
    const guards = [{ name: 'world', waits, message: expect.stringContaining(text) }];
    expect([own?.error, own?.workload, skipped]).toMatchObject([undefined, { totals: { recreate: 2 }, guards }, []]);
  },
);

test('a scale-in waits for the last ordinal of a StatefulSet, and for any pod of a Deployment', async () => {
  const scaleIn = { image: 'game:1', spec: { replicas: 1 } };
  expect((await plan('StatefulSet', scaleIn)).own?.workload).toMatchObject({
    totals: { scaleIn: 1 },
    guards: [{ waits: 'no' }],
  });
  expect((await plan('Deployment', scaleIn)).own?.workload?.guards).toMatchObject([{ waits: 'unknown', players: 2 }]);
});

test.for([
  ['Deployment', { image: 'game:1', spec: { replicas: 3 } }],
  ['Deployment', { guard: null }],
  ['StatefulSet', { spec: { updateStrategy: { type: 'OnDelete' } } }],
] as const)('names no guard for a %s with %j', async ([kind, setup]) => {
  const { workload } = (await plan(kind, setup)).own!;
  expect([workload?.totals, workload?.guards]).toEqual([expect.anything(), undefined]);
});

test('skips a StatefulSet without a guard', async () => {
  expect(await plan('StatefulSet', { guard: null })).toMatchObject({ objects: [], skipped: [{ hasPods: true }] });
});

test('is blocked by a hook that does not exist', async () => {
  const { own } = await plan('Deployment', { guard: aGuard({ preDeleteHook: { templateName: 'save' } }) });
  expect(own?.blockers).toEqual([expect.stringContaining('HookTemplate save is neither')]);
});

test('fails for a guard that would be refused', async () => {
  const { objects } = await plan('Deployment', { input: [aGuard({ players: { ...A2S, protocol: 'Minecraf' } })] });
  expect(objects[1]).toMatchObject({ change: 'error', error: expect.stringContaining('spec.players.protocol') });
});
