import { expect, test } from 'vitest';
import { HELM_RELEASE_ANNOTATION, LAST_APPLIED_ANNOTATION } from '../well-known-keys.ts';
import { findBareSelector } from './bare-selectors.ts';

const find = (kind: string, spec: object, annotations: object) =>
  findBareSelector({ kind, spec, metadata: { annotations } } as never);

test.each<[string, (labels: object) => object]>([
  ['GameStatefulSet', (matchLabels) => ({ selector: { matchLabels } })],
  ['ImageLoader', (matchLabels) => ({ podSelector: { matchLabels } })],
  ['ComputeNode', (nodeSelector) => ({ placement: { nodeSelector } })],
])('finds a key that kubectl dropped from a %s, unless it has got a value since', (kind, specOf) => {
  const annotations = { [LAST_APPLIED_ANNOTATION]: JSON.stringify({ spec: specOf({ ring: null }) }) };
  expect(find(kind, specOf({}), annotations)).toContain('.ring has no value and was dropped');
  expect(find(kind, specOf({ ring: 'a' }), annotations)).toBeUndefined();
});

test('suspects empty labels only if Helm wrote them', () => {
  const spec = { stages: [{}, { selector: { matchLabels: {} } }] };
  expect(find('Release', spec, { [HELM_RELEASE_ANNOTATION]: 'a' })).toContain(
    'stages[1].selector.matchLabels is empty',
  );
  expect(find('Release', spec, {})).toBeUndefined();
});
