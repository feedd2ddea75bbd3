import { expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';

test.each([
  ['matchLabels.zone', { matchLabels: { ring: 'a', zone: null } }],
  ['matchLabels', { matchLabels: null }],
  ['matchExpressions', { matchExpressions: null }],
])("a selector's %s without a value blocks the next version, but not a completed one", (field, selector) => {
  const release = new ReleaseScenario([stageOf('a'), stageOf('b')], ['a-1', 'b-1']).settle().finishAll();
  expect(release.editSpec({ stages: [stageOf('a', { selector }), stageOf('b')] }).settle().position).toBe(
    '- ReleaseCompleted',
  );
  expect(release.commit('3').message).toContain(`spec.stages[0].selector.${field} has no value`);
});
