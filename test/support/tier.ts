/** True in `npm run test:full`, which adds the exhaustive sweeps and long random runs that `npm test` only samples. */
export const IS_FULL = process.env.TEST_TIER === 'full';

/** True in `npm run test:quick`, which starts only the shared stack. */
const IS_QUICK = process.env.TEST_TIER === 'quick';

/** How many seeds a random test runs: `full` in the full tier, else a tenth, or a hundredth in the quick tier. */
export const seedCount = (full: number): number => (IS_FULL ? full : Math.ceil(full / (IS_QUICK ? 100 : 10)));

/** All variants of a slow test in the full tier, else only the first. */
export const variants = <T>(all: readonly T[]): readonly T[] => (IS_FULL ? all : all.slice(0, 1));
