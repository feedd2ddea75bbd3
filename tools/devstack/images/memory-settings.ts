/**
 * How the image starts Node. By default, V8 and glibc size their reserves by the host, and most of the controller is then
 * uncollected garbage. Both read their settings only at startup.
 */

/** NODE_OPTIONS may not contain these. */
export const NODE_FLAGS: readonly string[] = [
  // Growth between two full collections. The default is up to 300.
  '--heap-growing-percent=35',
  // undici parses HTTP in WebAssembly. Optimizing that parser takes 30 MB, and more CPU time than it saves.
  '--no-wasm-tier-up',
  '--no-wasm-dynamic-tiering',
];

/** Variables, so that a user can override them. */
export const MEMORY_ENV: Readonly<Record<string, string>> = {
  // In MiB. The main thread and the workflow thread each use about three times this for new objects.
  NODE_OPTIONS: '--max-semi-space-size=8',
  // By default glibc has up to eight arenas per core, and each keeps the memory that its threads have freed.
  MALLOC_ARENA_MAX: '2',
  // A block of this size or more is returned to the system when it is freed. Unless it is set, the size grows up to 32 MiB.
  MALLOC_MMAP_THRESHOLD_: '131072',
};
