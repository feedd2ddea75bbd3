/**
 * The `holdfast.dev/write-paused` annotation mirrors canary pauses to `spec.updateStrategy.paused`, for scripts written
 * for the BCS operators.
 */
import { expect } from 'vitest';
import { PAUSED_AT_ANNOTATION, WRITE_PAUSED_ANNOTATION } from '../../../core/well-known-keys.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { WorkloadScenarios } from './fixture.ts';
import type { GameNamespace } from './game-namespace.ts';
import { canary, gameDeployment, type ManifestOverrides } from './manifests.ts';

const PAUSE = { pause: {} };
const PAUSED = 'PausedByCanaryPauseStep';
export const WRITE_PAUSED_OPT_IN = { [WRITE_PAUSED_ANNOTATION]: 'true' };

/** Returns `spec.updateStrategy.paused`, and whether `PAUSED_AT_ANNOTATION` marks it as set by the controller. */
export const getSpecPause = ({ metadata, spec }: GameWorkload): [boolean | undefined, boolean] => [
  spec.updateStrategy?.paused,
  PAUSED_AT_ANNOTATION in (metadata.annotations ?? {}),
];

/** Acts like a BCS script: waits for `paused: true` and sets it to false, `times` times. */
export async function resumePausesViaSpec(ns: GameNamespace<GameWorkload>, kind: string, times: number): Promise<void> {
  for (let time = 0; time < times; time += 1) {
    await ns.kubectl('wait', `${kind}/lobby`, '--for=jsonpath={.spec.updateStrategy.paused}=true', '--timeout=10m');
    await clearPaused(ns);
  }
}

const clearPaused = (ns: GameNamespace<GameWorkload>) =>
  ns.patch('lobby', { spec: { updateStrategy: { paused: false } } });

/** Creates three pods of `game:1` and starts a canary to `game:2` with these steps. */
async function startCanary(
  ns: GameNamespace,
  steps: Parameters<typeof canary>[0],
  overrides: ManifestOverrides = {},
): Promise<void> {
  await ns.apply(
    gameDeployment('lobby', { replicas: 3, annotations: WRITE_PAUSED_OPT_IN, ...canary(steps), ...overrides }),
  );
  await ns.untilPods({ 'game:1': 3 });
  await ns.untilReady('lobby');
  await ns.setImage('lobby', 'game:2');
}

const untilPaused = (ns: GameNamespace) => ns.untilReason('lobby', 'Paused', PAUSED);

const untilSpecPause = (ns: GameNamespace, want: [boolean, boolean]) =>
  ns.until(`paused and the presence of its annotation are ${want}`, 'lobby', (workload) => {
    const [paused = false, isMarked] = getSpecPause(workload);
    return paused === want[0] && isMarked === want[1];
  });

const untilCompleted = async (ns: GameNamespace) => {
  await ns.untilPods({ 'game:2': 3 });
  await ns.untilReady('lobby');
  return ns.rolloutResult('lobby');
};

export const writePaused: WorkloadScenarios = {
  'a script that sets paused: false at every pause completes the canary': async (fixture) => {
    const ns = await fixture.namespace('script');
    const outputFormat =
      'jsonpath={.spec.updateStrategy.paused} {.status.currentStepIndex} {.status.pauseConditions[0].reason}{"\\n"}';
    await startCanary(ns, [{ partition: 2 }, PAUSE, { partition: 1 }, PAUSE, PAUSE]);
    const watching = fixture.follow(['-n', ns.name, 'get', 'gamedeployment/lobby', '-w', '-o', outputFormat]);
    await ns.eventually('the watch has started', () => watching.lines.length > 0);
    await resumePausesViaSpec(ns, 'gamedeployment', 3);
    const { outcome, steps } = await untilCompleted(ns);
    expect(outcome).toBe('Completed');
    const pauses = steps.filter(({ what }) => what === 'pause until resumed');
    expect(pauses.map(({ step, outcome: end, by }) => [step, end, by])).toEqual(
      [1, 3, 4].map((step) => [step, 'resumed', 'spec.updateStrategy.paused']),
    );
    const { metadata } = await untilSpecPause(ns, [false, false]);
    // One write each for the apply and the image, and two per pause: true by the controller and false by the script.
    expect(metadata.generation).toBe(8);
    expect((await ns.events('PauseNotWritten')).length).toBe(0);
    watching.end();
    // The spec must be paused before the status reports the pause, or a script could clear the field before it is set.
    // A pause that is cleared immediately may never appear in the status (docs/adr/0018).
    const isTrue = (line = '') => line.startsWith('true');
    const written = watching.lines.flatMap((line, at, all) => (isTrue(line) && !isTrue(all[at - 1]) ? [at] : []));
    const reported = [1, 3, 4].map((step) => watching.lines.findIndex((line) => line.endsWith(` ${step} ${PAUSED}`)));
    expect([written.length, reported.filter((at, index) => at !== -1 && at < (written[index] ?? 0))]).toEqual([3, []]);
  },

  'a resume signal clears paused, and the next pause sets it again': async (fixture) => {
    const ns = await fixture.namespace('script-message');
    await startCanary(ns, [{ partition: 2 }, PAUSE, PAUSE, { partition: 1 }]);
    expect(await untilPaused(ns)).toContain('spec.updateStrategy.paused: false');
    const first = await untilSpecPause(ns, [true, true]);
    await ns.signal(ns.rolloutId('lobby'), 'resume', { step: 1, by: 'ana' });
    await ns.until('the second pause is written', 'lobby', ({ metadata }) => {
      const mark = metadata.annotations?.[PAUSED_AT_ANNOTATION];
      return mark !== undefined && mark !== first.metadata.annotations?.[PAUSED_AT_ANNOTATION];
    });
    await ns.signal(ns.rolloutId('lobby'), 'resume', { step: 2, by: 'ana' });
    const { steps } = await untilCompleted(ns);
    expect(steps.filter(({ by }) => by === 'ana').map(({ step }) => step)).toEqual([1, 2]);
    await untilSpecPause(ns, [false, false]);
  },

  'clears paused when a timed pause elapses': async (fixture) => {
    const ns = await fixture.namespace('script-timed');
    await startCanary(ns, [{ partition: 2 }, { pause: { duration: 15 } }]);
    await untilSpecPause(ns, [true, true]);
    expect((await untilCompleted(ns)).steps).toContainEqual(expect.objectContaining({ step: 1, outcome: 'elapsed' }));
    await untilSpecPause(ns, [false, false]);
  },

  'a resume signal does not clear a paused: true that the user owns': async (fixture) => {
    const ns = await fixture.namespace('script-own');
    await startCanary(ns, [{ partition: 2 }, { pause: { duration: 3_600 } }]);
    await untilSpecPause(ns, [true, true]);
    await ns.kubectl('annotate', 'gamedeployment/lobby', `${PAUSED_AT_ANNOTATION}-`);
    await ns.until('the status has an update revision', 'lobby', ({ status }) => status?.updateRevision !== undefined);
    await ns.signal(ns.rolloutId('lobby'), 'resume', { step: 1, by: 'ana' });
    expect(await ns.untilReason('lobby', 'Paused', 'PausedByUser')).toContain('spec.updateStrategy.paused: true');
    expect(getSpecPause(await ns.workload('lobby'))).toEqual([true, false]);
    await clearPaused(ns);
    await untilCompleted(ns);
  },

  'abort clears paused, and the pause after a retry sets it again': async (fixture) => {
    const ns = await fixture.namespace('script-abort');
    await startCanary(ns, [{ partition: 2 }, PAUSE]);
    await untilSpecPause(ns, [true, true]);
    await ns.signal(ns.rolloutId('lobby'), 'abort', { by: 'ana' });
    await untilSpecPause(ns, [false, false]);
    await ns.untilPods({ 'game:1': 3 });
    await ns.signal(ns.rolloutId('lobby'), 'retry', { by: 'ana' });
    await resumePausesViaSpec(ns, 'gamedeployment', 1);
    expect((await untilCompleted(ns)).outcome).toBe('Completed');
  },

  'a template change clears paused, and the new rollout sets it again': async (fixture) => {
    const ns = await fixture.namespace('script-template');
    await startCanary(ns, [{ partition: 2 }, PAUSE]);
    const { status } = await untilSpecPause(ns, [true, true]);
    await ns.setImage('lobby', 'game:3');
    await ns.untilPods({ 'game:1': 2, 'game:3': 1 });
    await untilPaused(ns);
    const next = await untilSpecPause(ns, [true, true]);
    expect(next.status?.updateRevision).not.toBe(status?.updateRevision);
    expect(next.metadata.annotations?.[PAUSED_AT_ANNOTATION]).toContain(`${next.status?.updateRevision}/1/`);
    await clearPaused(ns);
    await ns.untilPods({ 'game:3': 3 });
  },

  'removing the annotation clears paused, but the rollout stays paused': async (fixture) => {
    const ns = await fixture.namespace('script-off');
    await startCanary(ns, [{ partition: 2 }, PAUSE]);
    await untilSpecPause(ns, [true, true]);
    await ns.kubectl('annotate', 'gamedeployment/lobby', `${WRITE_PAUSED_ANNOTATION}-`);
    await untilSpecPause(ns, [false, false]);
    await untilPaused(ns);
    await ns.untilPods({ 'game:1': 2, 'game:2': 1 });
  },
};
