import { expect, test } from 'vitest';
import { MAX_REPLICAS } from '../../../crds/api.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { aWorkload } from '../../../test/support/fixtures/pods.ts';
import type { PreviewContext } from './context.ts';
import { previewWorkload } from './previews.ts';

const sized = (replicas: number): GameWorkload => ({ ...aWorkload({ replicas }), status: { replicas } });

test.each([
  ['is new', undefined, sized(MAX_REPLICAS)],
  ['grows', sized(3), sized(10_001)],
  ['shrinks', sized(MAX_REPLICAS), sized(3)],
])('a very large workload that %s is refused before anything is read', async (_, live, applied) => {
  await expect(previewWorkload({} as PreviewContext, { live, applied })).rejects.toThrow('simulates at most 10000');
});
