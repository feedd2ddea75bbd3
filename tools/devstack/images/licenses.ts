/** Puts licenses where docs/security.md says that they are. */
import { copyFileSync, cpSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PREBUILT_ASSETS } from '../../../apps/dashboard/server/assets-folder.ts';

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

/** Gives a license file to each package below `project` that was published without one. @throws Error if none is known. */
export function completeNpmLicenses(project: string): void {
  const installed = readFileSync(join(project, 'node_modules/.package-lock.json'), 'utf8');
  const { packages } = JSON.parse(installed) as { packages: Record<string, { license?: string }> };
  const findText = (path: string): string => {
    // This license names no owner, so Holdfast's copy serves.
    if (packages[path]?.license === 'Apache-2.0') return join(CHECKOUT, 'LICENSE');
    // Its one file under the BSD license, wire/varint.js, begins with that text.
    if (path === 'node_modules/@bufbuild/protobuf') return join(CHECKOUT, 'LICENSE');
    // Both are published from one repository.
    if (path === 'node_modules/@temporalio/core-bridge')
      return join(project, 'node_modules/@temporalio/worker/LICENSE');
    throw new Error(`${path} has no license file: name one in tools/devstack/images/licenses.ts`);
  };
  for (const path of Object.keys(packages)) {
    const folder = join(project, path);
    if (existsSync(folder) && findLicenseFile(folder) === undefined)
      copyFileSync(findText(path), join(folder, 'LICENSE'));
  }
}

/** Scanners cannot see into the dashboard's bundle, so each of its libraries gets its package.json beside its license. */
export function addBundledLibraries(root: string, dist: string): void {
  const listing = readFileSync(join(dist, PREBUILT_ASSETS, 'licenses.md'), 'utf8');
  for (const [, name = ''] of listing.matchAll(/^## (\S+) - \d/gm)) {
    const folder = join(CHECKOUT, 'node_modules', name);
    const license = findLicenseFile(folder);
    if (license === undefined) throw new Error(`the dashboard bundles ${name}, which has no license file`);
    for (const file of ['package.json', license])
      cpSync(join(folder, file), join(root, 'usr/share/doc/holdfast/dashboard', name, file));
  }
}
