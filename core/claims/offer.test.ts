import { describe, expect, it } from 'vitest';
import { CLAIM_LABEL, OPEN_LABEL, PLAYERS_CLAIM, PLAYERS_LABEL } from '../../crds/api.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { aClaimedPod, aFreePod, aReleasedPod, withExited } from '../../test/support/fixtures/claims.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { HOST_PORTS_ANNOTATION } from '../pods/host-ports.ts';
import { SILENT_ANNOTATION } from '../pods/silent-game.ts';
import { MOVE_ANNOTATION } from '../well-known-keys.ts';
import { type OfferInput, planOffer } from './offer.ts';

const addresses = [{ type: 'ExternalDNS', address: 'node.example' }];
const node: Node = {
  metadata: { name: 'node-1' },
  status: { conditions: [{ type: 'Ready', status: 'True' }], addresses },
};
const fleetWith = (status: GameDeployment['status'], spec = {}): GameDeployment => ({
  ...aWorkload({ fleet: { maxPods: 9 }, ...spec }),
  status: { currentRevision: 'r1', updateRevision: 'r2', ...status },
});
const patchOf = (pod: { build(): Pod }, changes: Partial<OfferInput> = {}) =>
  planOffer({ pod: pod.build(), workload: fleetWith({}), node, nowMs: NOW, evictionWaits: true, ...changes });
const labeling = (state: string | null) => ({
  metadata: { resourceVersion: '100', labels: { 'holdfast.dev/state': state } },
});
const ABORTED = fleetWith({ conditions: [{ type: 'Progressing', status: 'False', reason: 'RolloutAborted' }] });

describe('an offer', () => {
  it('comes with the address, in one write', () => {
    const patch = patchOf(aPod('r2').annotated({ [HOST_PORTS_ANNOTATION]: '{"players":7001}' }));
    const address = JSON.stringify({ ports: { players: 7001 }, addresses });
    expect(patch).toMatchObject(labeling('free'));
    expect(patch).toMatchObject({ metadata: { annotations: { 'holdfast.dev/address': address } } });
    expect(patchOf(aFreePod('r2'))).toBeUndefined();
  });

  it.each<[string, ReturnType<typeof aPod>, Partial<OfferInput>]>([
    ['it is unready', aFreePod('r2').notReady(), {}],
    ['its sidecar waits for a ping', aFreePod('r2').annotated({ [SILENT_ANNOTATION]: 'restarted' }), {}],
    [
      'it is terminating',
      aFreePod('r2').with(({ metadata }) => Object.assign(metadata, { deletionTimestamp: iso(NOW) })),
      {},
    ],
    ['it is marked', aFreePod('r2').annotated({ [MOVE_ANNOTATION]: '{"attempt":"1","hookRun":"a"}' }), {}],
    ['minReadySeconds has not passed', aFreePod('r2').readyFor(0), { workload: fleetWith({}, { minReadySeconds: 9 }) }],
    ['its node is not Ready', aFreePod('r2'), { node: { ...node, status: {} } }],
    ['its rollout is aborted', aFreePod('r2'), { workload: ABORTED }],
    ['its workload is no fleet', aFreePod('r2'), { workload: aWorkload() }],
    ['it has no owner', aFreePod('r2'), { workload: undefined }],
  ])('is withdrawn if %s', (_, pod, changes) => {
    expect(patchOf(pod, changes)).toMatchObject(labeling(null));
  });

  it.each([
    { unschedulable: true },
    { taints: [{ key: 'karpenter.sh/disrupted', effect: 'NoSchedule' }] },
    { taints: [{ key: 'ToBeDeletedByClusterAutoscaler', effect: 'NoSchedule' }] },
  ])('stays on a node that is being emptied, with a label for as long as that lasts (%j)', (spec) => {
    const labels = (leaving: string | null) => ({ 'holdfast.dev/state': 'free', 'holdfast.dev/leaving': leaving });
    const labeled = () => aFreePod('r2').with(({ metadata }) => Object.assign(metadata.labels!, labels('true')));
    expect(patchOf(aFreePod('r2'), { node: { ...node, spec } })).toMatchObject({
      metadata: { labels: labels('true') },
    });
    expect(patchOf(labeled(), { node: { ...node, spec } })).toBeUndefined();
    expect(patchOf(labeled())).toMatchObject({ metadata: { labels: labels(null) } });
  });

  it('is not repeated for a server that has restarted during its claim', () => {
    const restarted = aReleasedPod('r2').with(({ status }) => {
      status!.containerStatuses![0]!.restartCount = 1;
    });
    expect(patchOf(restarted)).toBeUndefined();
  });

  it('is repeated for a released pod only if its revision is still wanted', () => {
    const updateStrategy = { type: 'RollingUpdate', partition: 1, maxUnavailable: 1, maxSurge: 0 };
    expect(patchOf(aReleasedPod('r1'))).toBeUndefined();
    expect(patchOf(aReleasedPod('r2'))).toMatchObject(labeling('free'));
    for (const workload of [{ ...ABORTED, status: {} }, fleetWith({ updateStrategy }), ABORTED])
      expect(patchOf(aReleasedPod('r1'), { workload })).toMatchObject(labeling('free'));
  });
});

describe('a claim', () => {
  const restarted = (restartCount: number, agoMs: number) =>
    aClaimedPod('r1', 60_000).with(({ status }) =>
      Object.assign(status!.containerStatuses![0]!, {
        restartCount,
        lastState: { terminated: { finishedAt: iso(NOW - agoMs) } },
      }),
    );

  it('ends when the server restarts', () => {
    expect(patchOf(restarted(1, 1_000))).toMatchObject(labeling(null));
  });

  it('ends when the game restarts beside a helper, unless it has crashed', () => {
    const patchAfter = (exitCode: number) => {
      const pod = withExited(aClaimedPod('r2').build(), 'game');
      const lastState = { terminated: { exitCode, finishedAt: iso(NOW) } };
      Object.assign(pod.status!.containerStatuses![0]!, { state: { running: {} }, restartCount: 1, lastState });
      return patchOf({ build: () => pod });
    };
    expect(patchAfter(0)).toMatchObject(labeling(null));
    expect(patchAfter(1)).not.toHaveProperty('metadata.labels');
  });

  it('takes its data along when it ends', () => {
    const data = { 'holdfast.dev/claim-data': 'map=dunes' };
    expect(patchOf(aClaimedPod('r2').annotated(data))).toBeUndefined();
    for (const pod of [restarted(1, 1_000), aReleasedPod('r2'), aReleasedPod('r1')])
      expect(patchOf(pod.annotated(data))).toMatchObject({
        metadata: { annotations: { 'holdfast.dev/claim-data': null } },
      });
  });

  it.each([
    ['the restart came before it, and was reported late', restarted(1, 61_000)],
    ["the claimant's clock is behind", restarted(0, 1_000)],
    [
      'only one of two containers restarts',
      restarted(1, 1_000).with(({ spec }) => spec.containers.push({ name: 'logs' })),
    ],
    ['the pod is unready', aClaimedPod('r1').notReady()],
  ])('lasts if %s', (_, pod) => {
    expect(patchOf(pod)).toBeUndefined();
  });
});

describe('players who join by themselves', () => {
  const labeled = (pod: ReturnType<typeof aPod>, state: string, id?: string) =>
    pod.with(({ metadata }) =>
      Object.assign(metadata.labels!, { [PLAYERS_LABEL]: state }, id && { [CLAIM_LABEL]: id }),
    );

  it('silence keeps the claim, and only withdraws an offer', () => {
    expect(patchOf(labeled(aFreePod('r2'), 'silent'))).toMatchObject(labeling(null));
    expect(patchOf(labeled(aClaimedPod('r2'), 'silent', PLAYERS_CLAIM)) ?? {}).not.toHaveProperty('metadata.labels');
  });

  it('an occupied server is claimed, and keeps its node', () => {
    for (const pod of [aFreePod('r2'), aReleasedPod('r1'), aPod('r2').notReady()])
      expect(patchOf(labeled(pod, 'occupied'))).toMatchObject({
        metadata: {
          labels: { 'holdfast.dev/state': 'claimed', [CLAIM_LABEL]: PLAYERS_CLAIM },
          annotations: { 'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false' },
        },
      });
  });

  it("the claim ends with the last player, but a matchmaker's does not", () => {
    expect(patchOf(labeled(aClaimedPod('r2'), 'empty', PLAYERS_CLAIM))).toMatchObject(labeling(null));
    for (const pod of [labeled(aClaimedPod('r2'), 'occupied', PLAYERS_CLAIM), labeled(aClaimedPod('r2'), 'empty')])
      expect(patchOf(pod) ?? {}).not.toHaveProperty('metadata.labels');
  });

  it('a server is not offered before it has answered', () => {
    expect(patchOf(labeled(aPod('r2'), 'starting'))).toBeUndefined();
  });
});

describe('a deleted fleet', () => {
  const deleted = (fleet = {}): GameDeployment => {
    const workload = fleetWith({}, { fleet: { maxPods: 9, ...fleet } });
    return { ...workload, metadata: { ...workload.metadata, deletionTimestamp: iso(NOW) } };
  };

  it.each([{}, { claimsPerPod: 4 }])('withdraws its offers (%j)', (fleet) => {
    expect(patchOf(aFreePod('r2'), { workload: deleted(fleet) })).toMatchObject(labeling(null));
  });

  it('keeps a claim, and closes it to joins', () => {
    const { metadata } = patchOf(aClaimedPod('r2'), { workload: deleted() }) as Pod;
    expect(metadata.labels).toEqual({ [OPEN_LABEL]: '1' });
  });
});
