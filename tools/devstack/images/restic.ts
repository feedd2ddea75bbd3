/** restic for an image, with its licenses and a list of its Go modules. */
import { copyFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RESTIC_PACKAGE, RESTIC_VERSION } from '../binaries.ts';
import { buildBinaries, buildProgram } from '../build.ts';
import { type Architecture, HOST_ARCHITECTURE } from './architecture.ts';
import { log } from './build.ts';
import { licensePath } from './licenses.ts';

export async function addRestic(root: string, architecture: Architecture, signal?: AbortSignal): Promise<void> {
  const restic = await fetchRestic(architecture, signal);
  copyFileSync(restic, join(root, 'usr/bin/restic'));
  // The cache of binaries keeps only the program, so the checkout has the texts from info/licenses of conda-forge's package.
  cpSync(join(import.meta.dirname, 'restic-license.txt'), join(root, licensePath('restic')));
  const components = [...listModules(restic)].map(([name, version]) => ({
    type: 'library',
    name,
    version,
    purl: `pkg:golang/${name}@${encodeURIComponent(version)}`,
  }));
  const sbom = { bomFormat: 'CycloneDX', specVersion: '1.5', version: 1, components };
  writeFileSync(join(root, 'usr/share/doc/restic/restic.cdx.json'), JSON.stringify(sbom));
}

async function fetchRestic(architecture: Architecture, signal?: AbortSignal): Promise<string> {
  if (architecture === HOST_ARCHITECTURE) return (await buildBinaries(['restic'], log, { signal })).restic;
  // Mirrors of conda-forge often have only their own architecture.
  const source = { kind: 'go-install', package: RESTIC_PACKAGE, otherArchitecture: architecture } as const;
  return buildProgram({ name: 'restic', source }, log, { signal });
}

/**
 * The version of each module. Scanners usually read this from the program itself, but Go's ELF parser rejects the section
 * table of conda-forge's build. The list is in the file as plain text.
 */
function listModules(restic: string): Map<string, string> {
  const text = readFileSync(restic, 'latin1');
  const go = /\xff Go buildinf:.{19}go(\d+(?:\.\d+)+)/s.exec(text)?.[1];
  if (go === undefined) throw new Error(`${restic} does not name its version of Go`);
  const dependencies = text.matchAll(/\ndep\t(\S+)\t(v\S+)/g);
  return new Map([
    ['github.com/restic/restic', `v${RESTIC_VERSION}`],
    ['stdlib', go],
    ...Array.from(dependencies, ([, name, moduleVersion]) => [name!, moduleVersion!] as const),
  ]);
}
