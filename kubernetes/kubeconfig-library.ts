/**
 * Imports KubeConfig, the only part of `@kubernetes/client-node` that Holdfast uses. Its module takes two helpers from the
 * index of the generated API clients, which would load all of them: 30 MB that are never used or freed.
 * That matters in a checkout. The package's bundle leaves them out.
 */
import { registerHooks } from 'node:module';

type Library = Pick<typeof import('@kubernetes/client-node'), 'KubeConfig'>;

const CONFIG_MODULE = '/@kubernetes/client-node/dist/config.js';
const GENERATED_INDEX = './gen/index.js';
/** Where the index gets the two helpers. */
const HELPER_MODULES = ['./gen/configuration.js', './gen/servers.js'];

let library: Promise<Library> | undefined;

/** Await this before starting a deadline: on a busy machine the import can take longer than a request may. */
export function importKubeConfigLibrary(): Promise<Library> {
  library ??= importWithoutApiClients();
  return library;
}

async function importWithoutApiClients(): Promise<Library> {
  const hooks = registerHooks({
    resolve(specifier, context, nextResolve) {
      const { parentURL } = context;
      if (specifier !== GENERATED_INDEX || !parentURL?.endsWith(CONFIG_MODULE)) return nextResolve(specifier, context);
      const source = HELPER_MODULES.map((path) => `export * from ${JSON.stringify(new URL(path, parentURL))};`).join(
        '',
      );
      return { url: `data:text/javascript,${encodeURIComponent(source)}`, shortCircuit: true };
    },
  });
  try {
    return await import('@kubernetes/client-node/dist/config.js');
  } finally {
    hooks.deregister();
  }
}
