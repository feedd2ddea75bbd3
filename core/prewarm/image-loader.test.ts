import { expect, it } from 'vitest';
import { API_VERSION } from '../../crds/api.ts';
import type { ImageLoader, ImageLoaderSpec } from '../../crds/image-loader.ts';
import type { Node } from '../../crds/kubernetes.ts';
import { buildLoaderJob } from './image-loader.ts';

const node = (name: string, effect: string): Node => ({
  metadata: { name, labels: { pool: name } },
  spec: { taints: [{ key: 'pool', value: name, effect }] },
  status: { conditions: [{ type: 'Ready', status: 'True' }] },
});
const NODES = [
  node('a', 'NoSchedule'),
  node('b', 'NoSchedule'),
  node('c', 'NoExecute'),
  { metadata: { name: 'dead' } },
];

it.each<[Partial<ImageLoaderSpec>, string[], string]>([
  [{}, [], 'a,b'],
  [{ tolerations: [{ operator: 'Exists' }] }, [], 'a,b,c'],
  [{ tolerations: [{ key: 'pool', value: 'c' }] }, [], 'a,b,c'],
  [{ tolerations: [{ key: 'pool', value: 'other' }] }, [], 'a,b'],
  [{ nodeSelector: { matchLabels: { pool: 'b' } } }, [], 'b'],
  [{ podSelector: {}, nodeSelector: { names: ['b'] } }, ['a', 'a', 'dead'], 'a'],
  [{ podSelector: {}, nodeSelector: { names: ['b'] } }, [], 'b'],
  [{ podSelector: {} }, [], ''],
])('%j with pods on %j selects "%s"', (spec, podNodes, selected) => {
  const loader: ImageLoader = {
    apiVersion: API_VERSION,
    kind: 'ImageLoader',
    metadata: { name: 'next' },
    spec: { images: ['game:2'], ...spec },
  };
  expect(buildLoaderJob(loader, NODES, podNodes).nodes.join()).toBe(selected);
});
