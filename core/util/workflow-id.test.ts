import { expect, it } from 'vitest';
import { objectWorkflowId, restoreName } from './workflow-id.ts';

const NAMESPACE = 's'.repeat(63);
const long = (end: string): string => end.padStart(253, 'n');

it('keeps an ID that fits', () => {
  const name = 'n'.repeat(255 - 'hookrun/default/'.length);
  expect(objectWorkflowId('HookRun', 'default', name)).toBe(`hookrun/default/${name}`);
});

it.each([
  ['HookRun', 255],
  ['Deployment', 247],
  ['ImageLoader', 247],
])('shortens the ID of a %s to %i characters, and finds the object again', (kind, length) => {
  const id = objectWorkflowId(kind, NAMESPACE, long('a'));
  expect(id).toHaveLength(length);
  expect(objectWorkflowId(kind, NAMESPACE, long('b'))).not.toBe(id);

  const key = { kind, namespace: NAMESPACE, name: id.split('/')[2] ?? '' };
  const storeOf = (...names: string[]) => ({
    list: () => names.map((name) => ({ metadata: { namespace: NAMESPACE, name } })),
  });
  expect(restoreName(key, storeOf(long('b'), long('a')))).toBe(long('a'));
  expect(objectWorkflowId(kind, NAMESPACE, restoreName(key, storeOf(long('b'))))).toBe(id);
});

it.each(['GameDeployment', 'GameStatefulSet'])('never changes the released ID of a %s', (kind) => {
  expect(objectWorkflowId(kind, NAMESPACE, long('a'))).toBe(`${kind.toLowerCase()}/${NAMESPACE}/${long('a')}`);
});
