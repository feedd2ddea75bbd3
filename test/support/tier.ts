/** True in `npm run test:full`, which adds the exhaustive sweeps and long random runs that `npm test` only samples. */
export const IS_FULL = process.env.TEST_TIER === 'full';

/** How many seeds a random test runs: `full` in the full tier, else a tenth. */
export const seedCount = (full: number): number => (IS_FULL ? full : Math.ceil(full / 10));

/** All variants of a slow test in the full tier, else only the first. */
export const variants = <T>(all: readonly T[]): readonly T[] => (IS_FULL ? all : all.slice(0, 1));
