import { expect, test } from 'vitest';
import { measureEvictions } from '../../../tools/bench/guards/evictions.ts';

test('each of 300 simultaneous evictions among 300 guards gets a decision', async ({ signal }) => {
  expect(await measureEvictions({ log() {}, signal } as never, [300])).toMatchObject([{ decided: 300 }]);
});
