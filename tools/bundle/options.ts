/** How rolldown bundles the `holdfast` command. The files are CommonJS, which Node loads in less time than modules. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, relative } from 'node:path';
import type { BuildOptions, Plugin } from 'rolldown';
import { DEFERRED_ENTRIES, deferLibraries } from './deferred-libraries.ts';

export const ROOT: string = join(import.meta.dirname, '..', '..');
/** Holds the command and all its chunks. Relative to `dist`. */
export const PROGRAM_FOLDER = 'apps/cli';

const { resolve } = createRequire(import.meta.url);
const WORKER_SDK = join(resolve('@temporalio/worker'), '..');
/** The SDK's `source-map` reads this file from the folder of its own code. */
const SOURCE_MAP_PARSER = createRequire(join(WORKER_SDK, 'index.js')).resolve('source-map/lib/mappings.wasm');

/** Each chunk holds these modules and their static imports, except those that an earlier chunk has. */
const EVERYDAY_CHUNKS: Record<string, RegExp> = {
  program: /apps\/cli\/command\.ts$/,
  cluster: /(apps\/cli\/completion\/(command|outline)|kubernetes\/client)\.ts$|client-node\/dist\/config\.js$/,
  everyday: /apps\/cli\/(get|status)\.ts$/,
};

/** What all bundles share. */
export const COMMON = {
  cwd: ROOT,
  platform: 'node',
  // Optional accelerators of ws.
  external: ['bufferutil', 'utf-8-validate'],
  output: {
    comments: { legal: true, annotation: false, jsdoc: false },
    // Temporal takes the type of a failure from the name of its class.
    keepNames: true,
    // One character beyond Latin-1 makes V8 store a whole file in two bytes per character.
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
  },
} satisfies BuildOptions;

export const programOptions = (dist: string): BuildOptions => ({
  ...COMMON,
  input: {
    main: 'apps/cli/main.ts',
    // The SDK finds these two with `require.resolve`.
    'workflow-worker-thread': join(WORKER_SDK, 'workflow/workflow-worker-thread.js'),
    'workflow-log-interceptor': join(WORKER_SDK, 'workflow-log-interceptor.js'),
    ...DEFERRED_ENTRIES,
  },
  checks: { ineffectiveDynamicImport: false },
  plugins: [deferLibraries, leaveOut, keepModulePaths, addFiles],
  output: {
    ...COMMON.output,
    dir: join(dist, PROGRAM_FOLDER),
    format: 'cjs',
    strict: true,
    sourcemap: 'hidden',
    sourcemapExcludeSources: true,
    sourcemapPathTransform: (source) => fromRoot(join(dist, PROGRAM_FOLDER, source)),
    codeSplitting: {
      groups: Object.entries(EVERYDAY_CHUNKS).map(([name, test], index) => ({ name, test, priority: 9 - index })),
    },
  },
});

/** `node_modules` may be a link to another checkout. */
const fromRoot = (path: string): string => /node_modules\/.*/.exec(path)?.[0] ?? relative(ROOT, path);

const addFiles: Plugin = {
  name: 'add-files',
  generateBundle() {
    this.emitFile({ type: 'asset', fileName: 'package.json', source: '{"type":"commonjs"}\n' });
    this.emitFile({ type: 'asset', fileName: 'mappings.wasm', source: readFileSync(SOURCE_MAP_PARSER) });
  },
};

const UNUSED = '\0unused';

const leaveOut: Plugin = {
  name: 'leave-out',
  resolveId: {
    filter: { id: /\/(index\.node|bundler\.js|gen\/index\.js)$/ },
    handler(id, importer = '') {
      // The native library stays in its package, which is the only one that is installed.
      if (importer.includes('/core-bridge/')) return { id: join('@temporalio/core-bridge', id), external: true };
      // webpack, since the workflows are prebuilt, and the generated Kubernetes clients, which nothing calls.
      return importer.startsWith(WORKER_SDK) || importer.endsWith('/client-node/dist/config.js') ? UNUSED : null;
    },
  },
  load: { filter: { id: /^\0unused$/ }, handler: () => 'export let createConfiguration, ServerConfiguration;' },
};

/** A module finds files as if it lay in `dist` where it lies in the checkout. */
const keepModulePaths: Plugin = {
  name: 'keep-module-paths',
  transform: {
    filter: { id: /\.ts$/, code: 'import.meta.' },
    handler(code, id) {
      const file = `require('node:path').join(__dirname, '${relative(join(ROOT, PROGRAM_FOLDER), id)}')`;
      const moved = code
        .replaceAll('import.meta.url', `require('node:url').pathToFileURL(${file})`)
        .replaceAll('import.meta.dirname', `require('node:path').dirname(${file})`);
      return { code: moved, map: null };
    },
  },
};
