import { IS_FULL } from './tier.ts';

/**
 * How long a test waits for one condition. It exists to end a test that hangs, and says nothing about speed, so no wait
 * has a limit of its own. `TEST_HANG_SECONDS` shortens it while you work on a failing test.
 */
export const HANG_LIMIT_MS = 1_000 * Number(process.env.TEST_HANG_SECONDS ?? (IS_FULL ? 600 : 240));

/** The options of `vi.waitFor`, which gives up after a second by default. `expect.poll` gets them from the configuration. */
export const UNTIL_HUNG = { timeout: HANG_LIMIT_MS, interval: 200 };
