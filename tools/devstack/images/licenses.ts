/** Puts licenses where docs/security.md says that they are. */
import { copyFileSync, cpSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const CHECKOUT = join(import.meta.dirname, '..', '..', '..');

/** Debian's place for a license. The programs from other sources use it too. */
export const licensePath = (name: string): string => `usr/share/doc/${name}/copyright`;

export const addHoldfastLicense = (root: string): void =>
  cpSync(join(CHECKOUT, 'LICENSE'), join(root, licensePath('holdfast')));

/** Debian's copyright files refer to the common licenses, and scanners need the release to look up a package. */
export function addDistributionFiles(root: string): void {
  for (const path of ['/usr/share/common-licenses', '/etc/os-release', '/etc/debian_version'])
    cpSync(path, join(root, path), { recursive: true, dereference: true });
}

const findLicenseFile = (folder: string): string | undefined =>
  readdirSync(folder).find((file) => /^((un)?licen[cs]e|copying)/i.test(file));

/** Also knows the licenses of packages that were published without the text. @throws Error for any other. */
function findLicense(folder: string): string {
  const own = findLicenseFile(folder);
  if (own !== undefined) return join(folder, own);
  const { name, license } = readManifest(folder);
  // This license names no owner, so Holdfast's copy serves.
  if (license === 'Apache-2.0') return join(CHECKOUT, 'LICENSE');
  // Its one file under the BSD license, wire/varint.js, begins with that text.
  if (name === '@bufbuild/protobuf') return join(CHECKOUT, 'LICENSE');
  // Both are published from one repository.
  if (name === '@temporalio/core-bridge') return join(CHECKOUT, 'node_modules/@temporalio/worker/LICENSE');
  throw new Error(`${folder} has no license file: name one in tools/devstack/images/licenses.ts`);
}

const readManifest = (folder: string): { name: string; version: string; license?: string } =>
  JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));

/** Gives a license file to each package below `project` that was published without one. */
export function completeNpmLicenses(project: string): void {
  const installed = readFileSync(join(project, 'node_modules/.package-lock.json'), 'utf8');
  for (const path of Object.keys((JSON.parse(installed) as { packages: object }).packages)) {
    const folder = join(project, path);
    if (existsSync(folder) && findLicenseFile(folder) === undefined)
      copyFileSync(findLicense(folder), join(folder, 'LICENSE'));
  }
}

/** Scanners cannot see into a bundle, so the library of each bundled file gets its package.json beside its license. */
export function addBundledLicenses(files: readonly string[], dist: string): void {
  const paths = new Set(files.flatMap((file) => /(node_modules\/(@[^/]+\/)?[^/]+\/)+/.exec(file)?.[0] ?? []));
  for (const folder of [...paths].map((path) => join(CHECKOUT, path))) {
    const { name, version } = readManifest(folder);
    const target = join(dist, 'licenses', `${name}@${version}`);
    cpSync(findLicense(folder), join(target, 'LICENSE'));
    for (const file of readdirSync(folder).filter((each) => /^(package\.json$|notice)/i.test(each)))
      cpSync(join(folder, file), join(target, file));
    if (name === '@bufbuild/protobuf') cpSync(join(folder, 'dist/esm/wire/varint.js'), join(target, 'NOTICE'));
  }
}
