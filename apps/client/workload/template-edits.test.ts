import { expect, test } from 'vitest';
import { setImages } from './template-edits.ts';
import type { WorkloadView } from './view.ts';

const workload = (annotations = {}) =>
  ({
    metadata: { uid: 'u' },
    spec: {
      template: {
        metadata: { annotations },
        spec: {
          initContainers: [{ name: 'proxy', image: 'proxy:1' }],
          containers: [
            { name: 'log', image: 'log:1' },
            { name: 'game', image: 'game:1' },
          ],
        },
      },
    },
  }) as unknown as WorkloadView;

const set = (images: Record<string, string>) => setImages(workload(), new Map(Object.entries(images)));

test('patches a container only if the workload and its position are unchanged', () => {
  expect(set({ game: 'registry:5000/game@sha256:ab', log: 'log:1' }).patch).toEqual({
    kind: 'json',
    operations: [
      { op: 'test', path: '/metadata/uid', value: 'u' },
      { op: 'test', path: '/spec/template/spec/containers/1/name', value: 'game' },
      { op: 'add', path: '/spec/template/spec/containers/1/image', value: 'registry:5000/game@sha256:ab' },
    ],
  });
});

test('* stands for the containers and init containers that are not named', () => {
  expect(set({ log: 'log:2', '*': 'all:2' }).changes).toEqual([
    'proxy: proxy:1 → all:2',
    'log: log:1 → log:2',
    'game: game:1 → all:2',
  ]);
});

test('writes nothing if the images are already set', () => {
  expect(set({ game: 'game:1' })).toEqual({ changes: [] });
});

test('rejects an unknown container', () => {
  expect(() => set({ gaem: 'game:2' })).toThrow('spec.template has no container "gaem": it has proxy, log, game');
});
