import { describe, expect, test } from 'vitest';
import { SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import type { RolloutView } from '../rollout/types.ts';
import { outcomeOf, PREVIOUS_LABEL } from './replica-sets.ts';
import { readRecord } from './rollout-record.ts';

describe.each(['replace', 'opt-in'] as const)('in the mode %s', (mode) => {
  function skipReasonOf(web: SimulatedDeployment) {
    const { action } = web.run().plan();
    if (action?.type !== 'start-rollout') throw new Error(`no rollout starts: ${action?.type}`);
    return action.skipReason;
  }

  /** Starts at web:1, and completes a rollout to each of `versions`. */
  function after(versions: number[], settings = {}): SimulatedDeployment {
    const web = new SimulatedDeployment({}, [10], { steps: [{ partition: 9, pause: {} }], ...settings });
    web.input = { mode };
    web.run();
    for (const version of versions) {
      const view = { stepIndex: 1, skipReason: skipReasonOf(web.setImage(version)) };
      web.allow(0, view).settle();
      web.allow(0, { ...view, phase: 'Completed' }).settle();
    }
    return web;
  }

  const listRollbacks = (create: () => SimulatedDeployment, stable: number | undefined): number[] =>
    [1, 2, 3].filter((version) => version !== stable && skipReasonOf(create().setImage(version)) === 'rollback');

  test.each<[number[], number, number[]]>([
    [[2], 1, [1]],
    [[2, 3], 1, [2]],
    [[2, 3], 2, [1, 2]],
    [[2, 1], 9, []],
    [[2, 3, 2], 1, [1]],
    [[2, 3, 1], 9, []],
    [[2, 1, 3], 9, [1]],
    [[2, 1, 3, 2], 1, [3]],
  ])('after rollouts to %j, with a window of %i, the rollbacks are to %j', (versions, revisions, wanted) => {
    expect(listRollbacks(() => after(versions, { rollbackWindow: { revisions } }), versions.at(-1))).toEqual(wanted);
  });

  test.each<[number[], number[]]>([
    [[2], [1]],
    [[2, 1], []],
    [[2, 1, 3], [1]],
  ])('after 0.8.0 has completed rollouts to %j, the rollbacks are to %j', (versions, wanted) => {
    const create = () => {
      const web = after(versions);
      for (const { metadata } of web.sets) {
        delete metadata.labels![PREVIOUS_LABEL];
        metadata.labels!['holdfast.dev/outcome'] = 'Completed';
      }
      return web;
    };
    expect(listRollbacks(create, versions.at(-1))).toEqual(wanted);
  });

  test('the revision that a rollback has left is labeled so', () => {
    expect(after([2, 1]).sets.map(outcomeOf)).toEqual(['Completed', 'RolledBack']);
  });

  function halfBack(view: Partial<RolloutView> = {}): SimulatedDeployment {
    const web = after([2]).setImage(1);
    return web.allow(0, { stepIndex: 1, skipReason: 'rollback', ...view }).run();
  }

  test.each([2, 3])('web:%i in the middle of a rollback runs its steps, and its abort goes on to web:1', (version) => {
    const web = halfBack().setImage(version);
    expect(skipReasonOf(web)).toBeUndefined();
    expect(readRecord(web.deployment)).toMatchObject({ from: web.sets[0]!.metadata.name, rolledBack: false });
    expect(web.allow(0, { phase: 'Aborted' }).settle().sizes).toMatch(/^10(\/0)+$/);
  });

  test('a rollback that a user has aborted leaves the stable revision as it was', () => {
    const web = halfBack({ phase: 'Aborted' }).setImage(3).run();
    expect(readRecord(web.deployment)?.from).toBe(web.sets[1]!.metadata.name);
  });
});
