import { expect, test } from 'vitest';
import { buildLongNameEvent } from './long-names.ts';

const eventFor = (length: number) =>
  buildLongNameEvent({ kind: 'GameDeployment', metadata: { namespace: 'default', name: 'n'.repeat(length) } });

test("warns if the rollout's workflow ID has over 255 characters, and gives the longest name that fits", () => {
  expect(eventFor(224)).toBeUndefined();
  expect(eventFor(225)).toMatchObject({ reason: 'NameTooLong', note: expect.stringContaining('over 224 characters') });
});
