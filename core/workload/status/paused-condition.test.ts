import { describe, expect, it } from 'vitest';
import { makeConditions, makeInput, NOW_MS, paused, ROLLOUT_DUE } from '../../../test/support/fixtures/status.ts';
import type { StatusInput } from './assessment.ts';

const messageOf = (input: StatusInput) => makeConditions(input).find(({ type }) => type === 'Paused')?.message;

describe('the Paused condition', () => {
  it('lists only the applicable resume commands and the annotation value', () => {
    const message = messageOf(makeInput(ROLLOUT_DUE, { view: paused('PausedByCanaryPauseStep') }));
    expect(message).toBe(
      'Step 1 is paused since 2026-11-30T05:59:00Z and waits for a user; resume with ' +
        '`holdfast resume gamedeployment/lobby -n games --revision lobby-new --step 1`, ' +
        '`temporal workflow signal -w gamedeployment/games/lobby/rollout --name resume --input \'{"revision":"lobby-new","step":1}\'` ' +
        'or the annotation holdfast.dev/resume: lobby-new/1.',
    );
  });

  it('includes the Temporal namespace in each command if the rollout reports one', () => {
    const view = { ...paused('PausedByCanaryPauseStep'), temporalNamespace: 'staging' };
    const message = messageOf(makeInput(ROLLOUT_DUE, { view }));
    expect(message).toContain(
      '`temporal workflow signal -w gamedeployment/games/lobby/rollout --namespace staging --name',
    );
    expect(message).toContain(
      '`holdfast resume gamedeployment/lobby -n games --temporal-namespace staging --revision lobby-new --step 1`',
    );
  });

  it('suggests paused: false if the spec has paused: true', () => {
    const input = makeInput(
      { ...ROLLOUT_DUE, spec: { updateStrategy: { paused: true } } },
      { view: paused('PausedByCanaryPauseStep') },
    );
    expect(messageOf(input)).toContain('or spec.updateStrategy.paused: false.');
  });

  it('includes the error if the pause could not be written to the spec', () => {
    const pauseTrouble = 'It could not be set.';
    const input = makeInput(ROLLOUT_DUE, { view: paused('PausedByCanaryPauseStep'), pauseTrouble });
    expect(messageOf(input)).toMatch(/lobby-new\/1\. It could not be set\.$/);
    expect(messageOf(makeInput({}, { pauseTrouble }))).toBe('Nothing is paused.');
  });

  it('includes the end time of a timed pause', () => {
    const input = makeInput(ROLLOUT_DUE, { view: paused('PausedByCanaryPauseStep', NOW_MS + 60_000) });
    expect(messageOf(input)).toContain('until 2026-11-30T06:01:00Z');
  });

  it('includes the cause of a hook failure and the retry commands', () => {
    const view = { ...paused('PausedByStepBasedHook'), message: 'Step 1 is paused because 32 is not above 40.' };
    const message = messageOf(makeInput(ROLLOUT_DUE, { view }));
    expect(message).toMatch(
      /^Step 1 is paused because 32 is not above 40; run the hook again with `holdfast retry gamedeployment\/lobby -n games --revision lobby-new --step 1` or `.* --name retry --input '\{"revision":"lobby-new","step":1\}'`, or skip it with/,
    );
    const inStaging = messageOf(makeInput(ROLLOUT_DUE, { view: { ...view, temporalNamespace: 'staging' } }));
    expect(inStaging).toMatch(/run the hook again with `[^`]*` or `[^`]*\/rollout --namespace staging --name retry /);
  });

  it('includes who sent the pause command, and only one resume hint', () => {
    const summary = 'Paused by ada while at step 1';
    const view = { ...paused('PausedByUser'), summary, message: `${summary}; resume with holdfast resume` };
    const message = messageOf(makeInput(ROLLOUT_DUE, { view }));
    expect(message).toMatch(/^Paused by ada while at step 1; resume with `holdfast resume/);
    expect(message?.match(/resume with/g)).toHaveLength(1);
  });

  it('offers no resume command for a pause set in the spec', () => {
    const input = makeInput(
      { ...ROLLOUT_DUE, spec: { updateStrategy: { paused: true } } },
      { view: paused('PausedByUser') },
    );
    expect(messageOf(input)).toBe(
      'Updates are paused since 2026-11-30T05:59:00Z by spec.updateStrategy.paused: true; scaling and pod replacement continue.',
    );
  });
});
