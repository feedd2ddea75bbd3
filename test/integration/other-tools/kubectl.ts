/** Standard kubectl commands on both workload kinds. */
import { expect } from 'vitest';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { type AuditEvent, readAudit } from '../devstack/pods.ts';
import type { GameFixture } from '../game-deployment/fixture.ts';
import type { GameNamespace } from '../game-deployment/game-namespace.ts';
import type { KindAdapter, KindScenario } from './kinds.ts';

const STEPS = [{ partition: 2 }, { pause: {} }, { partition: 1 }];
const PODS = 3;
/** For a canary of three pods: about three per step, plus those at its start and end. */
const MAX_STATUS_WRITES = 20;

async function createReadyWorkload(
  fixture: GameFixture,
  kind: KindAdapter,
  prefix: string,
): Promise<GameNamespace<GameWorkload>> {
  const ns = await kind.createNamespace(fixture, prefix);
  await ns.apply(kind.manifest('lobby', { replicas: PODS, steps: STEPS }));
  await ns.untilReady('lobby');
  return ns;
}

async function rollOutToPause(ns: GameNamespace<GameWorkload>): Promise<void> {
  await ns.setImage('lobby', 'game:2');
  await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
}

/** Counts the namespace's workload status writes in the audit log. */
function countStatusWrites({ fixture, name }: GameNamespace<GameWorkload>): number {
  const isStatus = ({ objectRef: { namespace, resource, subresource } }: AuditEvent) =>
    namespace === name && resource.startsWith('game') && subresource === 'status';
  return readAudit(fixture.stack).filter(isStatus).length;
}

const isNonDecreasing = (values: number[]) => values.every((value, index) => value >= (values[index - 1] ?? 0));

/** Returns the event reasons in `kubectl describe` output, in order. */
function parseEventReasons(described: string): string[] {
  const [, events = ''] = described.split(/^Events:$/m);
  const rows = events.split('\n').filter((line) => /^ +(Normal|Warning) /.test(line));
  return rows.map((row) => row.trim().split(/\s+/)[1] ?? '');
}

export const kubectlScenarios: Record<string, KindScenario> = {
  'kubectl wait supports every condition, status fields and deletion': async ({ fixture }, kind) => {
    const ns = await kind.createNamespace(fixture, 'wait');
    const wait = async (...conditions: string[]) => {
      for (const each of conditions)
        expect(await ns.kubectl('wait', `--for=${each}`, `${kind.resource}/lobby`, '--timeout=10m')).toContain('met');
    };
    await ns.apply(kind.manifest('lobby', { replicas: PODS, steps: STEPS }));
    await wait('condition=Ready', 'condition=Available', 'condition=Progressing');
    await wait('condition=Paused=False', 'condition=Degraded=False');
    await ns.setImage('lobby', 'game:2');
    await wait('condition=Paused', 'condition=Progressing=Unknown', 'condition=Ready=False', 'condition=Available');
    await wait('jsonpath={.status.currentStepIndex}=1', 'jsonpath={.status.pauseConditions[0].reason}');
    await ns.signal(ns.rolloutId('lobby'), 'resume');
    await wait('condition=Paused=False', 'condition=Ready', `jsonpath={.status.updatedReadyReplicas}=${PODS}`);
    await ns.untilPods({ 'game:2': PODS });
    await ns.kubectl('delete', kind.resource, 'lobby', '--wait=false');
    await ns.kubectl('wait', '--for=delete', `${kind.resource}/lobby`, '--timeout=10m');
  },

  'kubectl describe lists Ready first and events in chronological order': async ({ fixture }, kind) => {
    const ns = await createReadyWorkload(fixture, kind, 'describe');
    await rollOutToPause(ns);
    await ns.signal(ns.rolloutId('lobby'), 'resume');
    await ns.untilReady('lobby');
    const expectedReasons = [
      'SuccessfulCreate',
      'RolloutStarted',
      'PausedByCanaryPauseStep',
      'RolloutResumed',
      'RolloutCompleted',
    ];
    const actualReasons = await ns.eventually('all events are written', async () => {
      const reasons = parseEventReasons(await ns.kubectl('describe', kind.resource, 'lobby'));
      return reasons.includes('RolloutResumed') && reasons.at(-1) === 'RolloutCompleted' && reasons;
    });
    const relevant = actualReasons.filter((reason) => expectedReasons.includes(reason));
    expect(relevant[0]).toBe('SuccessfulCreate');
    // A slow creation also ends with RolloutCompleted.
    const ofRollout = relevant.slice(relevant.indexOf('RolloutStarted')).filter((each) => each !== 'SuccessfulCreate');
    expect(ofRollout).toEqual(expectedReasons.slice(1));
    const conditions = (await ns.workload('lobby')).status?.conditions?.map(({ type }) => type);
    expect(conditions).toEqual(['Ready', 'Available', 'Progressing', 'Paused', 'Degraded']);
  },

  'kubectl get -w shows steady counts with few status writes': async ({ fixture }, kind) => {
    const ns = await createReadyWorkload(fixture, kind, 'watch');
    const before = countStatusWrites(ns);
    const columns = 'UPDATED:.status.updatedReplicas,READY:.status.readyReplicas';
    const watch = fixture.follow([
      ...['-n', ns.name, 'get', kind.resource, 'lobby', '--watch', '--no-headers', '-o', `custom-columns=${columns}`],
    ]);
    await ns.eventually('the watch has started', () => watch.lines.length > 0);
    await rollOutToPause(ns);
    await ns.signal(ns.rolloutId('lobby'), 'resume');
    await ns.untilReady('lobby');
    const rows = await ns.eventually('the watch shows all pods updated and ready', () => {
      const numbers = watch.lines.map((line) => line.trim().split(/\s+/).map(Number));
      return numbers.length > 3 && numbers.at(-1)?.every((value) => value === PODS) && numbers;
    });
    watch.end();
    const canary = (rows || []).slice((rows || []).findIndex(([updated = 0]) => updated < PODS));
    expect(isNonDecreasing(canary.map(([updated = 0]) => updated))).toBe(true);
    expect(canary.filter(([, available = 0]) => available < PODS - 1)).toEqual([]);
    expect(countStatusWrites(ns) - before).toBeLessThan(MAX_STATUS_WRITES);
  },

  'kubectl get -o wide shows the rollout state': async ({ fixture }, kind) => {
    const ns = await createReadyWorkload(fixture, kind, 'wide');
    await rollOutToPause(ns);
    const wide = await ns.kubectl('get', kind.resource, 'lobby', '-o', 'wide');
    expect(wide).toMatch(/PHASE +STEP +AVAILABLE +STATE +MESSAGE/);
    expect(wide).toMatch(/ RolloutPaused +1 +3 +PausedByCanaryPauseStep +Step 1 is paused since/);
    const narrow = await ns.kubectl('get', kind.resource, 'lobby');
    expect(narrow).not.toContain('STATE');
  },

  'the scale subresource has the selector, and a wrong --current-replicas is rejected': async ({ fixture }, kind) => {
    const ns = await createReadyWorkload(fixture, kind, 'scale');
    const scale = JSON.parse(await ns.kubectl('get', kind.resource, 'lobby', '--subresource=scale', '-o', 'json'));
    expect(scale).toMatchObject({ spec: { replicas: PODS }, status: { replicas: PODS, selector: 'app=lobby' } });
    const wrong = await ns.kubectlExpectingError(
      'scale',
      `${kind.resource}/lobby`,
      '--current-replicas=7',
      '--replicas=1',
    );
    expect(wrong).toContain('Expected replicas to be 7');
    await ns.kubectl('scale', `${kind.resource}/lobby`, '--current-replicas=3', '--replicas=1', '--timeout=10m');
    await ns.untilPods({ 'game:1': 1 });
  },

  'kubectl rollout and kubectl set image support only built-in kinds': async ({ fixture }, kind) => {
    const ns = await createReadyWorkload(fixture, kind, 'rollout');
    const target = `${kind.resource}/lobby`;
    for (const subcommand of ['status', 'history', 'restart', 'pause', 'undo'])
      expect(await ns.kubectlExpectingError('rollout', subcommand, target)).toContain(
        `no kind "${kind.kind}" is registered`,
      );
    expect(await ns.kubectlExpectingError('set', 'image', target, 'game=game:2')).toContain('no kind');
    await ns.untilPods({ 'game:1': PODS });
  },
};
