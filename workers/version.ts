import { createRequire } from 'node:module';

/** `version` of package.json. The subpath import finds the file from the sources and from `dist` alike. */
export function readVersion(): string {
  const manifest = createRequire(import.meta.url)('#package.json') as { version: string };
  return manifest.version;
}
