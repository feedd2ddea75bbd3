/**
 * Makes the static imports of some libraries lazy, as `import defer` would: a library loads when one of its exports is first
 * read. That also works in synchronous code, and inside the kubeconfig library.
 */
import type { Plugin } from 'rolldown';

const LIBRARIES = ['undici', 'ws', 'yaml', 're2js', 'openid-client', 'socks', 'socks-proxy-agent', 'hpagent'];
const ENTRY = '\0library:';
const STAND_IN = '\0deferred:';

export const DEFERRED_ENTRIES: Record<string, string> = Object.fromEntries(
  LIBRARIES.map((name) => [`library-${name}`, `${ENTRY}${name}`]),
);

/** The proxy is the prototype, because `import * as` copies a module's own properties and keeps its prototype. */
const standIn = (name: string): string => `let library;
const get = (_, key) => (key === '__esModule' ? undefined : (library ??= require('./library-${name}.js').library)[key]);
module.exports = Object.create(new Proxy({}, { get }));
`;

export const deferLibraries: Plugin = {
  name: 'defer-libraries',
  resolveId: {
    filter: { id: new RegExp(`^(${ENTRY}.*|\\./library-.*|${LIBRARIES.join('|')})$`) },
    handler(id, importer = '') {
      if (id.startsWith(ENTRY)) return id;
      if (importer.startsWith(ENTRY)) return this.resolve(id, import.meta.filename);
      if (importer.startsWith(STAND_IN)) return { id, external: true };
      const isDeferred = !importer.includes('/node_modules/') || importer.includes('/@kubernetes/client-node/');
      return isDeferred && LIBRARIES.includes(id) ? `${STAND_IN}${id}` : null;
    },
  },
  load: {
    filter: { id: new RegExp(`^(${ENTRY}|${STAND_IN})`) },
    handler: (id) =>
      id.startsWith(ENTRY)
        ? `export * as library from '${id.slice(ENTRY.length)}';`
        : standIn(id.slice(STAND_IN.length)),
  },
};
