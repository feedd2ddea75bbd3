import { expect, test } from 'vitest';
import { planUnguard } from '../../core/guards/pods.ts';
import { asWorkload } from '../../core/guards/select.ts';
import type { PlayerState } from '../../core/pods/player-state.ts';
import { SAFE_TO_EVICT_ANNOTATION as SAFE } from '../../core/well-known-keys.ts';
import { HELD_LABEL } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { aGamePod, PLAYERS } from '../../test/support/fixtures/game-pods.ts';
import { aWorkload, NOW } from '../../test/support/fixtures/pods.ts';
import { keepLabels } from './labels.ts';

const NODE: Node = { metadata: { name: 'node-1' } };
const AKS: Node = {
  metadata: { name: 'node-1', labels: { 'kubernetes.azure.com/cluster': 'MC_games_eu_westeurope' } },
};
const GAME = aWorkload({ players: PLAYERS });
const GUARD = asWorkload({
  kind: 'PlayerGuard',
  metadata: { name: 'world' },
  spec: { players: PLAYERS },
} as PlayerGuard);

/** Fails unless one patch at most settles the pod. */
async function settle(pod: Pod, workload: WorkloadOrGuard, node: Node): Promise<Pod> {
  const cluster = new FakeCluster();
  const ports = { client: cluster, stores: cluster.stores, nowMs: () => NOW };
  const duty = keepLabels({ ...ports, resultValidMs: 60_000, hasBudget: () => true });
  const server = { pod: cluster.put('pods', pod), workload, node };
  if (duty.hasWork(server)) await duty.perform(server, new AbortController().signal);
  const settled = cluster.pod('lobby-0')!;
  expect(duty.hasWork({ ...server, pod: settled })).toBe(false);
  return settled;
}

const read = ({ metadata }: Pod) => ({ held: metadata.labels?.[HELD_LABEL], safe: metadata.annotations?.[SAFE] });

test.each<[string, PlayerState, WorkloadOrGuard, Node, object]>([
  ['a game server joins the budget', 'occupied', GAME, NODE, { held: 'true' }],
  ['a guarded server joins the budget', 'occupied', GUARD, NODE, { held: 'true' }],
  ['nothing keeps the node of a guarded server', 'empty', GUARD, NODE, {}],
  ['on AKS, a game server joins no budget', 'occupied', GAME, AKS, {}],
  ['on AKS, an annotation keeps the node of a guarded server', 'occupied', GUARD, AKS, { safe: 'false' }],
  ['on AKS, an annotation keeps the node of a guarded server', 'silent', GUARD, AKS, { safe: 'false' }],
  ['on AKS, nothing keeps the node of a guarded server', 'empty', GUARD, AKS, {}],
])('%s that is %s', async (_, state, workload, node, expected) => {
  expect(read(await settle(aGamePod(0, state).build(), workload, node))).toEqual(expected);
});

test('on AKS, a server leaves the budget of 0.9.0', async () => {
  const held = await settle(aGamePod(0, 'occupied').build(), GAME, NODE);
  expect(read(await settle(held, GAME, AKS))).toEqual({});
});

test("on AKS, Holdfast's annotation goes with the players and with the guard, and a user's stays", async () => {
  const kept = await settle(aGamePod(0, 'occupied').build(), GUARD, AKS);
  const emptied = aGamePod(0, 'empty').annotated(kept.metadata.annotations!).build();
  expect(read(await settle(emptied, GUARD, AKS))).toEqual({});
  expect(planUnguard(kept)).toMatchObject({ metadata: { annotations: { [SAFE]: null } } });
  const own = aGamePod(0, 'occupied')
    .annotated({ [SAFE]: 'true' })
    .build();
  expect(read(await settle(own, GUARD, AKS))).toEqual({ safe: 'true' });
});
