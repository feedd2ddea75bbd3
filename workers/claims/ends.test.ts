import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { removalRunName } from '../../core/admission/removal-run.ts';
import { OFFER_ANNOTATION } from '../../core/claims/spent.ts';
import { RESTART_REQUESTED_ANNOTATION, STATE_LABEL } from '../../crds/api.ts';
import {
  backOff,
  CLAIMED_AT,
  claim,
  disrupt,
  enter,
  exit,
  MatchFixture,
  type MatchOptions,
  type PodChange,
  restart,
  terminate,
  unclaim,
} from '../../test/support/fixtures/matches.ts';
import { NOW } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { reportClaimEnds } from './ends.ts';

useTestClock('manual');

function createFixture(options?: MatchOptions) {
  vi.setSystemTime(NOW);
  const match = new MatchFixture(options);
  const counts: string[] = [];
  const lead = () => {
    const stop = reportClaimEnds(match.ports, {
      countClaim: () => counts.push('claim'),
      countEnd: (_, reason) => counts.push(reason),
    });
    onTestFinished(stop);
    return stop;
  };
  /** Returns what was counted, and then the cause of each Warning. */
  const settle = async () => {
    await vi.advanceTimersByTimeAsync(5_000);
    return [...counts, ...match.messages.map((message) => message.replace(/^.* failed: |\.$/g, ''))];
  };
  return { match, lead, settle };
}

function startMatch(options?: MatchOptions) {
  const fixture = createFixture(options);
  const stop = fixture.lead();
  fixture.match.write(claim('match-1'));
  return { ...fixture, stop };
}

const NEVER: MatchOptions = { restartPolicy: 'Never' };
const HELPER: MatchOptions = { hasHelper: true };
const GAME_CRASHED = 'container game exited with code 1';
const both =
  (...changes: PodChange[]): PodChange =>
  (pod) => {
    for (const change of changes) change(pod);
  };

test.each<[string, MatchOptions, PodChange[], string[]]>([
  ['a release', {}, [unclaim], ['released']],
  ['a clean exit', NEVER, [exit('game', 0), enter('Succeeded'), terminate], ['completed']],
  ['a clean exit and a restart', {}, [exit('game', 0), restart('game', 0), unclaim], ['completed']],
  ['a clean exit beside a helper', { ...NEVER, ...HELPER }, [exit('game', 0), terminate], ['completed']],
  ['a helper that finishes', { ...NEVER, ...HELPER }, [exit('logs', 0), unclaim], ['released']],
  ['a crash before the claim', {}, [restart('game', 1, CLAIMED_AT - 1_000), unclaim], ['released']],
  ['a crash and a restart', {}, [exit('game', 1), restart('game', 1), unclaim], ['failed', GAME_CRASHED]],
  ['a crash in the second of the claim', {}, [restart('game', 1, CLAIMED_AT)], [GAME_CRASHED]],
  ['a crash with OnFailure', { restartPolicy: 'OnFailure' }, [restart('game', 1), unclaim], ['failed', GAME_CRASHED]],
  ['a release before the restart', {}, [exit('game', 1), unclaim], ['failed', GAME_CRASHED]],
  [
    'a back-off',
    {},
    [exit('game', 137, 'OOMKilled'), backOff('game')],
    ['container game exited with code 137 (OOMKilled)'],
  ],
  [
    'crashes beside a helper, a clean exit and a deletion',
    HELPER,
    [restart('game', 1), restart('game', 0), restart('game', 2), restart('game', 0), terminate],
    ['failed', GAME_CRASHED],
  ],
  ['a helper that crashes for good', { ...NEVER, ...HELPER }, [exit('logs', 3)], ['container logs exited with code 3']],
  [
    'a crash for good beside a helper, without host ports',
    { ...NEVER, ...HELPER, hasHostPort: false },
    [exit('game', 1)],
    [GAME_CRASHED],
  ],
  ['a deletion', NEVER, [terminate, exit('game', 143), enter('Failed')], ['disrupted', 'the pod was deleted']],
  [
    'an eviction',
    {},
    [disrupt('EvictionByEvictionAPI'), terminate],
    ['disrupted', 'the pod was evicted (EvictionByEvictionAPI)'],
  ],
  [
    "a clean exit at its node's shutdown",
    {},
    [both(exit('game', 0), disrupt('TerminationByKubelet'), enter('Succeeded'))],
    ['disrupted', 'the pod was evicted (TerminationByKubelet)'],
  ],
  ['a release and a claim in one change', {}, [claim('match-2'), unclaim], ['released', 'claim', 'released']],
])('%s', async (_, options, changes, expected) => {
  const { match, settle } = startMatch(options);
  for (const change of changes) match.write(change);
  expect(await settle()).toEqual(['claim', ...expected]);
});

test.each<[string, MatchOptions, PodChange[], string]>([
  ['a Failed pod', NEVER, [both(exit('game', 1), enter('Failed'))], 'failed'],
  [
    'a pod whose phase follows its exit',
    { ...NEVER, hasHostPort: false },
    [exit('game', 1), enter('Failed')],
    'failed',
  ],
  ['a game that crashes for good beside a helper', { ...NEVER, ...HELPER }, [exit('game', 1)], 'failed'],
  [
    "a kubelet's eviction",
    {},
    [exit('game', 137), both(disrupt('TerminationByKubelet'), enter('Failed'))],
    'disrupted',
  ],
])('counts %s, and leaves the Warning to the planner', async (_, options, changes, reason) => {
  const { match, settle } = startMatch(options);
  for (const change of [...changes, terminate]) match.write(change);
  match.cluster.remove('pods', 'lobby-a');
  expect(await settle()).toEqual(['claim', reason]);
});

test('the Warning is on the workload, and names the pod and the claim', () => {
  const { match } = startMatch();
  match.write(restart('game', 1));
  expect(match.events).toMatchObject([
    {
      type: 'Warning',
      reason: 'MatchFailed',
      regarding: { kind: 'GameDeployment', name: 'lobby' },
      note: `The match of claim "match-1" on pod lobby-a failed: ${GAME_CRASHED}.`,
    },
  ]);
});

test("ignores a crash from before the offer, even if the claimant's clock is behind", async () => {
  const { match, lead, settle } = createFixture();
  match.write(restart('game', 1), ({ metadata }) => Object.assign(metadata.annotations!, { [OFFER_ANNOTATION]: '1' }));
  lead();
  for (const change of [claim('match-1'), unclaim]) match.write(change);
  expect(await settle()).toEqual(['claim', 'released']);
});

describe('a lost node', () => {
  test('ends the match only when its pod is evicted, because it may come back', async () => {
    const { match, settle } = startMatch();
    match.setNodeReady(false);
    expect(await settle()).toEqual(['claim']);
    match.write(disrupt('DeletionByTaintManager'), terminate);
    expect(await settle()).toEqual([
      'claim',
      'disrupted',
      'the pod was lost with node node-1 (DeletionByTaintManager)',
    ]);
  });

  test('is reported although the garbage collector fails the pod first', async () => {
    const { match, settle } = startMatch();
    match.cluster.remove('nodes', 'node-1');
    match.write(disrupt('DeletionByPodGC'), enter('Failed'));
    match.write(terminate);
    expect(await settle()).toEqual(['claim', 'disrupted', 'the pod was lost with node node-1 (DeletionByPodGC)']);
  });
});

describe('the deletion of a claimed pod', () => {
  test.each([
    ['Successful', ['expired']],
    ['Error', ['expired']],
    ['Running', ['disrupted', 'the pod was deleted']],
  ] as const)('after the expiry, with a hook that is %s in a cache that lags', async (phase, expected) => {
    const { match, settle } = startMatch({ claimSeconds: 5 });
    match.mark();
    match.write(terminate);
    match.putHookRun({ phase });
    expect(await settle()).toEqual(['claim', ...expected]);
  });

  test("is an expiry after the admission server's hook, even if that run is deleted at once", async () => {
    const { match, settle } = startMatch({ claimSeconds: 5 });
    const name = removalRunName(match.cluster.pod('lobby-a')!, match.workload);
    match.putHookRun({ phase: 'Successful' }, name);
    match.write(disrupt('EvictionByEvictionAPI'), terminate);
    match.cluster.remove('hookruns', name);
    expect(await settle()).toEqual(['claim', 'expired']);
  });

  test('is no failure if podsToDelete names it', async () => {
    const { match, settle } = startMatch();
    const spec = { ...match.workload.spec, scaleStrategy: { podsToDelete: ['lobby-a'] } };
    match.cluster.put('gamedeployments', { ...match.workload, spec });
    match.write(terminate);
    expect(await settle()).toEqual(['claim', 'canceled']);
  });

  test('is no expiry if its GameServer is deleted', async () => {
    const { match, settle } = startMatch();
    match.write(unclaim, ({ metadata }) => {
      metadata.labels![STATE_LABEL] = 'retired';
      metadata.annotations![RESTART_REQUESTED_ANNOTATION] = metadata.uid!;
    });
    expect(await settle()).toEqual(['claim', 'canceled']);
  });

  test('is not counted if its workload is deleted, even if that cache lags', async () => {
    const { match, settle } = startMatch();
    match.write(terminate);
    match.cluster.remove('gamedeployments', 'lobby');
    expect(await settle()).toEqual(['claim']);
  });

  test('is no failure if only a relist shows it, because the match may have completed', async () => {
    const { match, settle } = startMatch();
    match.cluster.stores.pods.replace([], '999');
    expect(await settle()).toEqual(['claim', 'unknown']);
  });
});

test('a new leader reports a crash that happened without one, and counts the claim only once', async () => {
  const { match, lead, stop, settle } = startMatch();
  stop();
  match.write(restart('game', 1));
  expect(await settle()).toEqual(['claim']);
  lead();
  match.write(unclaim);
  expect(await settle()).toEqual(['claim', 'failed', GAME_CRASHED]);
});

test('a new leader does not repeat an end', async () => {
  const { match, lead, stop, settle } = startMatch();
  match.write(terminate);
  stop();
  lead();
  match.cluster.remove('pods', 'lobby-a');
  expect(await settle()).toEqual(['claim', 'disrupted', 'the pod was deleted']);
});

test('counts each claim of a shared pod, and each end', async () => {
  const { match, lead, settle } = createFixture(NEVER);
  lead();
  const share =
    (...ids: string[]): PodChange =>
    (pod) => {
      claim('holdfast.shared')(pod);
      const others = Object.entries(pod.metadata.labels!).filter(([key]) => !key.startsWith('claims.'));
      pod.metadata.labels = Object.fromEntries([...others, ...ids.map((id) => [`claims.holdfast.dev/${id}`, ''])]);
    };
  for (const change of [share('a', 'b'), share('b', 'c'), exit('game', 0)]) match.write(change);
  expect(await settle()).toEqual(['claim', 'claim', 'claim', 'released', 'completed', 'completed']);
});

test.each([
  ['shutdown', ['completed']],
  ['unhealthy', ['failed', 'its game has stopped sending health pings']],
])("a pod that the Agones SDK's sidecar retires for %s", async (cause, ends) => {
  const { match, settle } = startMatch(NEVER);
  match.write(({ metadata }) => {
    metadata.labels!['holdfast.dev/state'] = 'retired';
    metadata.annotations!['holdfast.dev/retired-by'] = cause;
  });
  expect(await settle()).toEqual(['claim', ...ends]);
});
