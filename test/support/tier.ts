/** True in `npm run test:full`, which adds the exhaustive sweeps and long random runs that `npm test` only samples. */
export const IS_FULL = process.env.TEST_TIER === 'full';

/** How many seeds a random test runs: `full` in the full tier, else a tenth. */
export const seedCount = (full: number): number => (IS_FULL ? full : Math.ceil(full / 10));
