import { expect, test } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';
import { HELM_RELEASE_ANNOTATION, LAST_APPLIED_ANNOTATION } from '../well-known-keys.ts';
import { restoreBareFields } from './bare-fields.ts';

const twoStages = (fields: object) => new ReleaseScenario([stageOf('a', fields), stageOf('b')], ['a-1', 'b-1']);

test('a pause without a value waits for resume', () => {
  const release = twoStages({ pause: null }).settle().finishAll().advanceTime(3600);
  expect([release.position, release.sent]).toEqual(['a PausedByStage', ['admit a-1']]);
  expect(release.events).not.toContain('BarePause');
  release.send('resume');
  expect(release.sent).toEqual(['admit a-1', 'confirm a-1', 'admit b-1']);
});

test('a pause without a value from a Helm chart gets one warning for each version', () => {
  const release = twoStages({ pause: null });
  release.release.metadata.annotations = { [HELM_RELEASE_ANNOTATION]: 'shards' };
  expect(
    release
      .settle()
      .finishAll()
      .events.filter((reason) => reason === 'BarePause'),
  ).toHaveLength(1);
});

test.each(['selector', 'windows', 'hook'])('%s without a value blocks the release', (field) => {
  const release = twoStages({ [field]: null }).settle();
  expect([release.position, release.sent]).toEqual(['a InvalidSpec', []]);
  expect(release.message).toContain(`spec.stages[0].${field} has no value`);
});

test.each(['days', 'timeZone'])("a window's %s without a value blocks the release", (field) => {
  const release = twoStages({ windows: [{ start: '00:00', minutes: 60, [field]: null }] }).settle();
  expect([release.position, release.sent]).toEqual(['a InvalidSpec', []]);
  expect(release.message).toContain(`spec.stages[0].windows[0].${field} has no value`);
});

const applied = (stages: unknown): string => JSON.stringify({ status: null, spec: { stages } });

test.each<[string, object, string, object]>([
  ['restores a null by the name of its stage', {}, applied([{ name: 'b' }, { name: 'a', hook: null }]), { hook: null }],
  ['keeps a value that was patched in', { pause: {} }, applied([{ name: 'a', pause: null }]), { pause: {} }],
  ['ignores other fields', {}, applied([{ name: 'a', maxFailed: null }]), {}],
  ['ignores an annotation that is not JSON', {}, '"pause":null', {}],
  ['ignores stages that are no list', {}, applied('a'), {}],
  ['ignores stages that are no objects', {}, applied([null, 1]), {}],
])('%s', (_title, stored, annotation, want) => {
  const { release } = twoStages(stored);
  release.metadata.annotations = { [LAST_APPLIED_ANNOTATION]: annotation };
  expect(restoreBareFields(release).spec.stages).toEqual([stageOf('a', want), stageOf('b')]);
});
