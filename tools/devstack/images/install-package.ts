/** Installs the npm package into an image's root file system. `npm run image` and the Dockerfile both use it. */
import { cpSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { readVersion } from '../../../workers/version.ts';
import { withLock } from '../lock.ts';
import { run } from '../run.ts';
import { withScratch } from '../scratch.ts';
import { type Architecture, GNU_CPU, HOST_ARCHITECTURE, NPM_CPU } from './architecture.ts';
import { addHoldfastLicense, completeNpmLicenses } from './licenses.ts';

const CHECKOUT = join(import.meta.dirname, '..', '..', '..');
const PACKAGE_DIR = '/opt/holdfast';

/** Writes the npm package into `folder`, and returns its path. */
export async function packPackage(folder: string, signal?: AbortSignal): Promise<string> {
  const pack = () =>
    run('npm', ['pack', '--ignore-scripts=false', '--pack-destination', folder], { cwd: CHECKOUT, signal });
  // Packing rebuilds `dist`, so two builds from one checkout must take turns.
  await withLock(join(CHECKOUT, 'node_modules', '.pack.lock'), () => {}, pack, signal);
  return join(folder, `holdfast-${readVersion()}.tgz`);
}

export async function installPackage(root: string, architecture: Architecture, signal?: AbortSignal): Promise<void> {
  const target = join(root, PACKAGE_DIR);
  const bin = join(root, 'usr/local/bin');
  const certificates = join(root, 'etc/ssl/certs');
  for (const folder of [target, bin, certificates]) mkdirSync(folder, { recursive: true });
  await withScratch(async (scratch) => {
    const tarball = await packPackage(scratch, signal);
    await run('tar', ['--extract', '--strip-components=1', '--file', tarball, '--directory', target], { signal });
  });
  await installDependencies(target, architecture, signal);
  addHoldfastLicense(root);
  completeNpmLicenses(target);
  symlinkSync(`${PACKAGE_DIR}/dist/apps/cli/main.js`, join(bin, 'holdfast'));
  // Temporal's native library verifies servers against the system's CA bundle, not against the one built into Node.
  writeFileSync(join(certificates, 'ca-certificates.crt'), `${rootCertificates.join('\n')}\n`);
}

async function installDependencies(target: string, architecture: Architecture, signal?: AbortSignal): Promise<void> {
  // `npm ci` checks the lock file against every manifest, those of omitted packages included.
  for (const file of ['package-lock.json', 'tools/devstack/tools/package.json'])
    cpSync(join(CHECKOUT, file), join(target, file));
  const flags = [
    '--omit=dev',
    '--workspaces=false',
    `--cpu=${NPM_CPU[architecture]}`,
    '--ignore-scripts',
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
  ];
  await run('npm', ['ci', ...flags], { cwd: target, signal });
  rmSync(join(target, 'tools'), { recursive: true });
  // The SDK ships its native library for five platforms, about 30 MB each.
  const releases = join(target, 'node_modules/@temporalio/core-bridge/releases');
  const unused = readdirSync(releases).filter((platform) => platform !== `${GNU_CPU[architecture]}-unknown-linux-gnu`);
  for (const platform of unused) rmSync(join(releases, platform), { recursive: true });
}

if (import.meta.main) {
  const [root] = process.argv.slice(2);
  if (root === undefined) throw new Error('Usage: node install-package.ts ROOT');
  await installPackage(root, HOST_ARCHITECTURE);
}
