/** Reads the files, folders and standard input that `-f` names, and the kustomization of `-k`. */
import { spawnSync } from 'node:child_process';
import { existsSync, globSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, extname, join, resolve } from 'node:path';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { MAX_FILE_BYTES, parseManifests } from '../../client/plan/documents.ts';
import type { ManifestDocument } from '../../client/plan/targets.ts';
import { printWarnings } from '../output.ts';
import { readInput } from '../read-input.ts';

const KUSTOMIZATION_FILES = ['kustomization.yaml', 'kustomization.yml', 'Kustomization'];
const BUILD_COMMANDS = [
  ['kustomize', 'build'],
  ['kubectl', 'kustomize'],
] as const;
const EXTENSIONS = ['.json', '.yaml', '.yml'];

/** @throws UserFacingError if a file cannot be read or parsed, or if there is no object at all. */
export async function readDocuments(names: readonly string[], isRecursive: boolean): Promise<ManifestDocument[]> {
  const parts: ManifestDocument[][] = [];
  for (const name of new Set(names.flatMap((each) => (existsSync(each) ? each : each.split(','))))) {
    if (name === '-') parts.push(parseManifests('standard input', await readFile(name)));
    else for (const file of listFiles(name, isRecursive)) parts.push(parseManifests(file, await readFile(file)));
  }
  return requireObjects(parts.flat());
}

/** @throws UserFacingError if neither kustomize nor kubectl is installed, or the build fails. */
export function buildKustomization(folder: string): ManifestDocument[] {
  if (!isKustomization(folder)) throw new UserFacingError(`${folder} is not a folder with a kustomization.yaml`);
  for (const [program, verb] of BUILD_COMMANDS) {
    const { error, status, stdout } = spawnSync(program, [verb, resolve(folder)], {
      maxBuffer: Number.POSITIVE_INFINITY,
    });
    if (error !== undefined) continue;
    // Its errors can quote a whole Secret.
    if (status !== 0)
      throw new UserFacingError(`${folder} cannot be built. To see why, run: ${program} ${verb} ${folder}`);
    return requireObjects(parseManifests(folder, stdout));
  }
  throw new UserFacingError('-k needs kustomize or kubectl on PATH. Or pipe the built manifests to -f - --prune');
}

const isKustomization = (folder: string): boolean => KUSTOMIZATION_FILES.some((name) => existsSync(join(folder, name)));

/** Like kubectl, `-f` reads the files as they are, without the kustomization's patches, images and names. */
function warnOfKustomization(path: string, files: string[]): void {
  const file = files.find((each) => KUSTOMIZATION_FILES.includes(basename(each)));
  const folder = isKustomization(path) ? path : file && dirname(file);
  if (folder) printWarnings([`-f does not build a kustomization. Use: holdfast plan -k ${folder}`]);
}

function requireObjects(documents: ManifestDocument[]): ManifestDocument[] {
  // A failed `helm template` leaves an empty pipe, which must not pass as a harmless apply.
  if (documents.length === 0) throw new UserFacingError('The input has no objects');
  return documents;
}

function failToRead(path: string, cause: unknown): never {
  throw new UserFacingError(`${path} cannot be read: ${formatErrorLine(cause)}`, { cause });
}

function read<T>(path: string, access: (path: string) => T): T {
  try {
    return access(path);
  } catch (cause) {
    return failToRead(path, cause);
  }
}

const readFile = (file: string): Promise<Buffer> =>
  readInput(file, MAX_FILE_BYTES).catch((cause) => failToRead(file, cause));

function listFiles(name: string, isRecursive: boolean): string[] {
  if (/^https?:\/\//.test(name))
    throw new UserFacingError('-f takes no URL: download the file, or pipe it to -f -', { exitCode: 2 });
  const paths = existsSync(name) ? [name] : globSync(name).sort();
  if (paths.length === 0) throw new UserFacingError(`${name} does not exist`);
  return paths.flatMap((path) => {
    const files = read(path, (each) => statSync(each)).isDirectory() ? listFolder(path, isRecursive) : [path];
    warnOfKustomization(path, files);
    if (files.length > 0) return files;
    throw new UserFacingError(
      `${path} has no .json, .yaml or .yml file${isRecursive ? '' : '; -R reads its subfolders'}`,
    );
  });
}

function listFolder(folder: string, isRecursive: boolean): string[] {
  const entries = read(folder, (path) => readdirSync(path, { withFileTypes: true }));
  return entries
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return isRecursive ? listFolder(path, true) : [];
      return EXTENSIONS.includes(extname(path)) ? [path] : [];
    });
}
