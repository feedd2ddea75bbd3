/** Examines the unpacked file system of an image, without the code that built it. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

/** What the build writes itself, or copies to describe the packages. */
const OWN_FILES = new RegExp(
  '^(opt/holdfast/|usr/local/bin/vm-agent$|usr/share/(doc|common-licenses)/|var/lib/dpkg/|' +
    'etc/(passwd|group|os-release|debian_version|ssl/certs/ca-certificates.crt)$)',
);
const ELF_MACHINES: Record<number, string> = { 62: 'amd64', 183: 'arm64' };

/** Follows no link, because an absolute one would lead out of the image. */
const listFiles = (root: string): string[] =>
  execFileSync('find', [root, '-type', 'f', '-printf', '%P\\n'], { encoding: 'utf8', maxBuffer: 2 ** 26 })
    .trim()
    .split('\n');

/** The architectures of all programs and libraries. */
export function findArchitectures(root: string): string[] {
  // Some npm packages ship addons for the Bare runtime on every platform. Node never loads them.
  const files = listFiles(root).filter((file) => !file.endsWith('.bare'));
  const binaries = files.flatMap((file) => {
    const content = readFileSync(join(root, file));
    return content.toString('latin1', 0, 4) === '\x7fELF' ? [content.readUInt16LE(18)] : [];
  });
  return [...new Set(binaries)].map((machine) => ELF_MACHINES[machine] ?? String(machine));
}

/** Holdfast, the npm packages and the files that have no license in the image. */
export function findUnlicensed(root: string): string[] {
  const hasCopyright = (name: string): boolean => existsSync(join(root, 'usr/share/doc', name, 'copyright'));
  const owners = readOwners(root);
  // A file from no Debian package, such as node, needs a license under its own name.
  const ownerOf = (file: string): string =>
    owners.get(
      createHash('md5')
        .update(readFileSync(join(root, file)))
        .digest('hex'),
    ) ?? basename(file);
  const lacksLicenseFile = (folder: string): boolean =>
    !readdirSync(join(root, folder)).some((file) => /^(un)?licen[cs]e/i.test(file));
  return [
    ...(hasCopyright('holdfast') ? [] : ['holdfast']),
    ...listNpmPackages(root).filter(lacksLicenseFile),
    ...listFiles(root).filter((file) => !OWN_FILES.test(file) && !hasCopyright(ownerOf(file))),
  ];
}

/** The folders of the installed packages, and of those that are bundled. */
export function listNpmPackages(root: string): string[] {
  const parents = ['opt/holdfast/**/node_modules', 'opt/holdfast/dist/licenses'];
  const patterns = parents.flatMap((parent) => [`${parent}/*/package.json`, `${parent}/@*/*/package.json`]);
  return globSync(patterns, { cwd: root }).map((file) => dirname(file));
}

export const listDebianPackages = (root: string): string[] =>
  readdirSync(join(root, 'var/lib/dpkg/status.d')).filter((file) => !file.endsWith('.md5sums'));

/** The Debian package of each checksum. */
function readOwners(root: string): Map<string, string> {
  return new Map(
    listDebianPackages(root).flatMap((name) => {
      const lines = readFileSync(join(root, 'var/lib/dpkg/status.d', `${name}.md5sums`), 'utf8').split('\n');
      return lines.map((line) => [line.slice(0, 32), name] as const);
    }),
  );
}
