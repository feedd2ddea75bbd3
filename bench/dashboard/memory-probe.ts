/** Preloaded into the dashboard's server, with `--expose-gc`. On SIGUSR2 it collects garbage and prints its memory use. */
let sample = 0;

process.on('SIGUSR2', () => {
  gc?.();
  const { heapUsed, rss } = process.memoryUsage();
  console.log(JSON.stringify({ sample: ++sample, heapUsed, rss }));
});
