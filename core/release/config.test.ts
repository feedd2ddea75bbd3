/** Members with `spec.config`. */
import { expect, test } from 'vitest';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';
import { toMember } from './member.ts';

const rules = (hash: string) => ({ contents: [{ configMap: 'rules', hash }] });
const twoStages = (names: string[]) =>
  new ReleaseScenario([stageOf('a', { pause: {} }), stageOf('b')], names).set(names, rules('new'));

test('a member with the same image does not stand in for the idle one that has the content', () => {
  const release = twoStages(['a-1', 'a-2', 'b-1']).set('a-1', { isServing: false }).set('a-2', rules('other'));
  expect(release.settle().finishAll().message).toContain('runs the content of ConfigMap rules that waits in b-1');
  expect(release.set('a-1', { isServing: true }).settle().position).toBe('a PausedByStage');
});

test("an idle member's own content does not hold up its stage", () => {
  const release = twoStages(['a-1', 'a-2', 'b-1']).set('a-1', { isServing: false, ...rules('own') });
  expect(release.settle().finishAll().position).toBe('a PausedByStage');
});

test('a fix in the first stage does not pass the content that it replaced', () => {
  const release = twoStages(['a-1', 'b-1']).settle().finish();
  const fix = (id: string) => release.editMember(id, '2').set(id, rules('fix')).settle().finish().position;
  expect([fix('a-1'), fix('b-1')]).toEqual(['a VersionNotRunning', 'a PausedByStage']);
});

test('the halt for a reverted ConfigMap ends when its content is back, at the same generation', () => {
  const release = twoStages(['a-1', 'b-1']).settle().finish();
  const positionAt = (template: string) => release.set('b-1', { template }).settle().position;
  expect([positionAt('r1'), positionAt('r2')]).toEqual(['a MemberReverted', 'a PausedByStage']);
});

test("the edit of a failed member's ConfigMap does not let the next member in", () => {
  const status: GameDeployment['status'] = {
    ...{ currentRevision: 'r1', updateRevision: 'r2', config: { specHash: '', ...rules('new') } },
    conditions: [{ type: 'Ready', status: 'False', reason: 'ConfigChanging', observedGeneration: 1 }],
  };
  const { state, hadFailed, revision } = toMember('local', { object: { ...aWorkload(), status }, replicaSets: [] });
  const release = twoStages(['a-1', 'a-2', 'b-1']).settle().set('a-1', { state: 'Failed' }).settle();
  expect(release.set('a-1', { state, hadFailed, revision }).settle().sent).toEqual(['admit a-1']);
});

test.each([
  [true, 'Back'],
  [false, 'Forward'],
])('a new revision with isRevert %s counts as %s', (isRevert, change) => {
  const release = new ReleaseScenario([stageOf('a')], ['a-1']).settle().finishAll();
  release.editMember('a-1', '3').set('a-1', { isRevert });
  expect(release.editSpec({ version: '3' }).settle().status.revisions).toMatchObject([{ change }]);
});
