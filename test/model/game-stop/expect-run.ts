import { expect } from 'vitest';
import { describeSeed } from '../../support/tier.ts';
import type { Run } from './run.ts';

export function expectNoViolation(
  seed: number,
  { violations, world: { draw, trace } }: Pick<Run, 'violations' | 'world'>,
): void {
  if (violations.length > 0)
    expect.fail([`${describeSeed(seed)}: ${violations.join('; ')}`, JSON.stringify(draw), ...trace].join('\n'));
}
