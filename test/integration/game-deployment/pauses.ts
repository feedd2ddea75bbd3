/** The ways a user can resume a paused canary. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import type { GameNamespace } from './game-namespace.ts';
import { canary, gameDeployment } from './manifests.ts';

/**
 * Starts a canary of three pods and waits until it pauses at step 1 with one pod updated. Returns the message of the
 * Paused condition.
 */
export async function createPausedCanary(
  ns: GameNamespace,
  steps: Parameters<typeof canary>[0] = STEPS,
): Promise<string> {
  await ns.apply(gameDeployment('lobby', { replicas: 3, ...canary(steps) }));
  await ns.untilPods({ 'game:1': 3 });
  await ns.untilReady('lobby');
  await ns.setImage('lobby', 'game:2');
  const message = await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
  await ns.untilPods({ 'game:1': 2, 'game:2': 1 });
  return message;
}

const STEPS = [{ partition: 2 }, { pause: {} }];

const untilCompleted = async (ns: GameNamespace) => {
  await ns.untilPods({ 'game:2': 3 });
  await ns.untilReady('lobby');
  return ns.rolloutResult('lobby');
};

export const pauses: WorkloadScenarios = {
  'the command in the Paused condition resumes the rollout when run verbatim': async (fixture) => {
    const ns = await fixture.namespace('pause-command');
    const message = await createPausedCanary(ns);
    const command = /`temporal (workflow signal [^`]+)`/.exec(message)?.[1] ?? '';
    expect(command).toMatch(/--name resume --input '\{"revision":"lobby-\w+","step":1\}'/);
    const args = command.match(/'[^']*'|\S+/g)?.map((arg) => arg.replaceAll("'", '')) ?? [];
    expect((await fixture.temporal(args)).code).toBe(0);
    expect((await untilCompleted(ns)).steps).toContainEqual(expect.objectContaining({ step: 1, outcome: 'resumed' }));
  },

  'changing paused from true to false resumes, as with the BCS operators': async (fixture) => {
    const ns = await fixture.namespace('pause-spec');
    await createPausedCanary(ns);
    await ns.patch('lobby', { spec: { updateStrategy: { paused: true } } });
    const isOffered = async () =>
      (await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep')).includes('paused: false');
    await ns.eventually('the condition suggests paused: false', isOffered);
    await ns.patch('lobby', { spec: { updateStrategy: { paused: false } } });
    const { steps } = await untilCompleted(ns);
    expect(steps).toContainEqual(
      expect.objectContaining({ step: 1, outcome: 'resumed', by: 'spec.updateStrategy.paused' }),
    );
  },

  'a timed pause reports its end time and can be resumed early': async (fixture) => {
    const ns = await fixture.namespace('pause-timed');
    const message = await createPausedCanary(ns, [{ partition: 2 }, { pause: { duration: 3_600 } }]);
    expect(message).toMatch(/until 20\d\d-.*; end it now with/);
    await ns.signal(ns.rolloutId('lobby'), 'resume');
    expect((await untilCompleted(ns)).outcome).toBe('Completed');
  },

  'a pause without a value holds after kubectl apply, and a duration can have a unit': async (fixture) => {
    const ns = await fixture.namespace('bare-pause');
    await createPausedCanary(ns, [{ pause: { duration: '1s' } }, { partition: 2, pause: null }]);
    await ns.until(
      'step 1 is paused',
      'lobby',
      ({ status }) => status?.currentStepIndex === 1 && status.pauseConditions?.length === 1,
    );
    await ns.signal(ns.rolloutId('lobby'), 'resume');
    expect((await untilCompleted(ns)).steps).toContainEqual(expect.objectContaining({ step: 1, outcome: 'resumed' }));
  },

  'the resume annotation accepts the value in the Paused condition and ignores others': async (fixture) => {
    const ns = await fixture.namespace('pause-annotation');
    const message = await createPausedCanary(ns);
    const token = /annotation holdfast\.dev\/resume: (\S+?)\.?$/.exec(message)?.[1] ?? '';
    expect(token).toMatch(/^lobby-[^/]+\/1$/);
    const annotate = (value: string) =>
      ns.kubectl('annotate', 'gamedeployment', 'lobby', '--overwrite', `holdfast.dev/resume=${value}`);
    await annotate(token.replace(/1$/, '7'));
    await ns.eventually('the rollout reports that the value is ignored', async () => {
      const { stdout } = await fixture.temporal(['workflow', 'metadata', '-w', ns.rolloutId('lobby')]);
      return stdout.includes('/7 is ignored');
    });
    await annotate(token);
    const { steps } = await untilCompleted(ns);
    expect(steps).toContainEqual(
      expect.objectContaining({ step: 1, outcome: 'resumed', by: expect.stringContaining('annotation') }),
    );
  },

  'setting paused: false does not resume if it was never true': async (fixture) => {
    const ns = await fixture.namespace('pause-false');
    await createPausedCanary(ns);
    await ns.patch('lobby', { spec: { updateStrategy: { paused: false }, minReadySeconds: 1 } });
    await ns.until(
      'the edit is observed',
      'lobby',
      ({ metadata, status }) => status?.observedGeneration === metadata.generation,
    );
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    await ns.untilPods({ 'game:1': 2, 'game:2': 1 });
  },

  'a resume update is rejected with a reason unless it names the current step': async (fixture) => {
    const ns = await fixture.namespace('pause-update');
    await createPausedCanary(ns);
    const wrong = await ns.update(ns.rolloutId('lobby'), 'resume', { step: 4 });
    expect(wrong.code).not.toBe(0);
    expect(wrong.stdout + wrong.stderr).toContain('The rollout is at step 1, not at step 4');
    const right = await ns.update(ns.rolloutId('lobby'), 'resume', {
      step: 1,
      by: 'ana',
      reason: 'looks good',
    });
    expect(right).toMatchObject({ code: 0, stdout: expect.stringContaining('Resumed step 1') });
    const { steps } = await untilCompleted(ns);
    expect(steps).toContainEqual(expect.objectContaining({ step: 1, by: 'ana', reason: 'looks good' }));
    const late = await ns.update(ns.rolloutId('lobby'), 'resume');
    expect(late.code).not.toBe(0);
  },

  'pause is rejected at a pause step, and resume still completes the rollout': async (fixture) => {
    const ns = await fixture.namespace('pause-message');
    await createPausedCanary(ns, [{ partition: 2 }, { pause: {} }, { partition: 1 }]);
    await ns.patch('lobby', { spec: { template: { metadata: { annotations: {} } } } });
    const before = await ns.update(ns.rolloutId('lobby'), 'pause');
    expect(before.stdout + before.stderr).toContain('Already paused');
    await ns.signal(ns.rolloutId('lobby'), 'resume', { step: 1 });
    expect((await untilCompleted(ns)).outcome).toBe('Completed');
  },
};
