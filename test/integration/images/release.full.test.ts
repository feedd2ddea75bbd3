/** The publishing step of the release workflow, in a copy of the checkout, with a registry on loopback and a temporary key. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import manifest from '../../../package.json' with { type: 'json' };
import { type Binaries, buildBinaries } from '../../../tools/devstack/build.ts';
import { IMAGE_PREREQUISITES } from '../../../tools/devstack/images/build.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { onPath, x86 } from '../../../tools/devstack/prerequisites.ts';
import { run } from '../../../tools/devstack/run.ts';
import { respondsOk } from '../../../tools/devstack/servers.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { readVersion } from '../../../workers/version.ts';
import { ROOT } from '../../support/commands.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { findArchitectures, findUnlicensed, listDebianPackages, listNpmPackages } from './contents.ts';

const PREREQUISITES = [
  ...IMAGE_PREREQUISITES,
  x86('the VM images'),
  onPath('micromamba', 'syft and cosign'),
  onPath('docker-registry', 'a release', 'Debian package docker-registry'),
];
const VERSION = readVersion();
const PUBLISH = 'tools/devstack/images/release/main.ts';

interface Sbom {
  packages: { externalRefs?: { referenceType: string; referenceLocator: string }[] }[];
}

let stack: Devstack;
let binaries: Binaries;
let registry: string;
let checkout: string;

const env = { ...process.env, COSIGN_PASSWORD: '' };
const exec = (command: string, ...args: string[]) => run(command, args, { cwd: checkout, env });
const script = (...args: string[]) => exec(process.execPath, '--', 'tools/devstack/bootstrap.mjs', ...args);
const asset = (name: string) => join(checkout, 'out/release', name);
const verify = (command: string, ...args: string[]) =>
  exec(binaries.cosign, command, '--key=cosign.pub', '--insecure-ignore-tlog', ...args);
const verifyFile = (file: string, signed = file) => verify('verify-blob', `--bundle=${signed}.sigstore.json`, file);

async function copyCheckout(): Promise<void> {
  const files = await run('git', ['ls-files', '--cached', '--others', '--exclude-standard'], { cwd: ROOT });
  for (const file of files.trim().split('\n'))
    if (existsSync(join(ROOT, file))) cpSync(join(ROOT, file), join(checkout, file));
  symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'));
}

async function startRegistry(): Promise<string> {
  const addr = `127.0.0.1:${(await findPorts(['port'])).port}`;
  const config = join(stack.dir, 'registry.json');
  const storage = { filesystem: { rootdirectory: join(stack.dir, 'registry') } };
  writeFileSync(config, JSON.stringify({ version: '0.1', storage, http: { addr } }));
  const isReady = () => respondsOk(`http://${addr}/v2/`);
  await stack.startProcess({ name: 'registry', command: 'docker-registry', args: ['serve', config], isReady });
  return addr;
}

/** Unpacks one platform's image, unless an earlier test has. */
async function pull(name: string, architecture: string): Promise<{ reference: string; root: string }> {
  const { crane } = binaries;
  const digest = await exec(crane, 'digest', `--platform=linux/${architecture}`, `${registry}/${name}:${VERSION}`);
  const reference = `${registry}/${name}@${digest.trim()}`;
  const root = join(stack.dir, `${name}-${architecture}`);
  if (mkdirSync(root, { recursive: true }) !== undefined)
    await exec('sh', '-c', '"$1" export "$2" - | tar --extract --directory "$3"', 'sh', crane, reference, root);
  return { reference, root };
}

/** An SBOM is an attestation too, and `cosign verify` accepts either. */
async function expectSigned(reference: string): Promise<void> {
  const signatures: { critical: { type: string } }[] = JSON.parse(await verify('verify', reference));
  expect(signatures.map(({ critical }) => critical.type)).toContain('https://sigstore.dev/cosign/sign/v1');
}

describeWith(PREREQUISITES, 'a release', () => {
  beforeAll(async () => {
    binaries = await buildBinaries(['crane', 'helm', 'cosign'], console.error);
    stack = await startDevstack({ components: [] });
    registry = `${await startRegistry()}/owner/repository`;
    checkout = join(stack.dir, 'checkout');
    await copyCheckout();
    await exec(binaries.cosign, 'generate-key-pair');
    await script('deploy/release-values.ts', registry);
    await script(PUBLISH, '--key=cosign.key', registry);
  });
  afterAll(() => stack?.stop());

  test('is refused without a key outside GitHub Actions', async () => {
    // Without programs, the script could not reach Sigstore even if it tried.
    const attempt = run(process.execPath, [PUBLISH, registry], { cwd: checkout, env: { PATH: '' } });
    await expect(attempt).rejects.toThrow('give --key');
  });

  test('has the controller for both platforms under one tag', async () => {
    const index = JSON.parse(await exec(binaries.crane, 'manifest', `${registry}/holdfast:${VERSION}`));
    expect(index.manifests).toMatchObject([
      { platform: { os: 'linux', architecture: 'amd64' } },
      { platform: { os: 'linux', architecture: 'arm64' } },
    ]);
    await expectSigned(`${registry}/holdfast:${VERSION}`);
  });

  test('has a signed chart, whose pods select amd64 exactly if their images need it', async () => {
    await expectSigned(`${registry}/charts/holdfast:${VERSION}`);
    const chart = [`oci://${registry}/charts/holdfast`, `--version=${VERSION}`, '--plain-http'];
    await exec(binaries.helm, 'pull', ...chart, `--destination=${stack.dir}`);
    const archive = join(stack.dir, `holdfast-${VERSION}.tgz`);
    const flags = ['--namespace=holdfast-system', '--set=vm.enabled=true'];
    const rendered = parseAllDocuments(await exec(binaries.helm, 'template', 'holdfast', archive, ...flags));
    const selections = rendered.flatMap((document) => {
      const { containers = [], initContainers = [], nodeSelector } = document.toJS()?.spec?.template?.spec ?? {};
      const architecture = nodeSelector?.['kubernetes.io/arch'] ?? 'any';
      return [...containers, ...initContainers].map(({ image }) => `${image} on ${architecture}`);
    });
    expect([...new Set(selections)].filter((each) => !/^docker\.io\/.* on any$/.test(each)).sort()).toEqual([
      `${registry}/holdfast:${VERSION} on any`,
      `${registry}/vm-agent:${VERSION} on amd64`,
      `${registry}/vm-runtime:${VERSION} on amd64`,
    ]);
  });

  test('has a signature for each file, which fits no other file', async () => {
    const files = readdirSync(asset('')).filter((file) => !file.endsWith('.sigstore.json'));
    expect(files).toHaveLength(5);
    for (const file of files) await verifyFile(asset(file));
    await expect(verifyFile('package.json', asset(`holdfast-${VERSION}.tgz`))).rejects.toThrow('signature');
  });

  const NODE = `pkg:generic/node@${process.versions.node}`;
  const CONTROLLER = [
    'pkg:npm/@temporalio/worker@',
    'pkg:npm/preact@',
    'pkg:npm/@xterm/xterm@',
    'pkg:cargo/tonic@',
    'pkg:golang/github.com/restic/restic@',
    NODE,
  ];
  describe.each([
    { name: 'holdfast', architecture: 'amd64', known: CONTROLLER },
    { name: 'holdfast', architecture: 'arm64', known: CONTROLLER },
    {
      name: 'vm-agent',
      architecture: 'amd64',
      known: [
        'pkg:deb/debian/qemu-utils@',
        'pkg:golang/github.com/restic/restic@',
        'pkg:golang/golang.org/x/crypto@',
        NODE,
      ],
    },
    { name: 'vm-runtime', architecture: 'amd64', known: ['pkg:deb/debian/qemu-system-x86@', 'pkg:deb/debian/ovmf@'] },
  ])('$name for $architecture', ({ name, architecture, known }) => {
    let reference: string;
    let root: string;
    const readSbom = (): Sbom =>
      JSON.parse(readFileSync(asset(`${name}-${VERSION}-linux-${architecture}.spdx.json`), 'utf8'));
    const readPurls = (): string[] =>
      readSbom()
        .packages.flatMap(({ externalRefs = [] }) => externalRefs)
        .filter(({ referenceType }) => referenceType === 'purl')
        .map(({ referenceLocator }) => referenceLocator);

    beforeAll(async () => {
      ({ reference, root } = await pull(name, architecture));
    });

    test('has programs for no other architecture', () => {
      expect(findArchitectures(root)).toEqual([architecture]);
    });

    test('is signed, and has its SBOM attached', async () => {
      await expectSigned(reference);
      const { payload } = JSON.parse(await verify('verify-attestation', '--type=spdxjson', reference));
      expect(JSON.parse(Buffer.from(payload, 'base64').toString()).predicate).toEqual(readSbom());
    });

    test('has each of its packages in the SBOM', () => {
      const purls = readPurls().map(decodeURIComponent);
      const npm = listNpmPackages(root).map((folder) => {
        const manifest = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'));
        return `pkg:npm/${manifest.name}@${manifest.version}`;
      });
      const debian = listDebianPackages(root).map((each) => `pkg:deb/debian/${each}@`);
      const wanted = [...known, ...npm, ...debian];
      expect(wanted.filter((prefix) => !purls.some((purl) => purl.startsWith(prefix)))).toEqual([]);
      // A scanner needs the release of Debian to look up a package.
      expect(purls).toContainEqual(
        expect.stringMatching(`^pkg:deb/debian/libc6@.*arch=${architecture}&distro=debian-\\d`),
      );
    });

    test('has the license of everything in it', () => {
      expect(findUnlicensed(root)).toEqual([]);
      expect(existsSync(join(root, 'usr/share/common-licenses/GPL-2'))).toBe(true);
      const modules = readPurls().flatMap((purl) => /^pkg:golang\/([^@]+)/.exec(purl)?.[1] ?? []);
      const resticLicense = () => readFileSync(join(root, 'usr/share/doc/restic/copyright'), 'utf8').toLowerCase();
      expect(modules.filter((module) => !resticLicense().includes(module.toLowerCase().replace('#', '/')))).toEqual([]);
    });
  });

  const PREACT = `opt/holdfast/dist/licenses/preact@${manifest.devDependencies.preact}`;
  test.each([
    ['usr/share/doc/holdfast/copyright', 'holdfast'],
    ['usr/share/doc/node/copyright', 'usr/local/bin/node'],
    ['usr/share/doc/coreutils/copyright', 'usr/bin/env'],
    ['opt/holdfast/node_modules/long/LICENSE', 'opt/holdfast/node_modules/long'],
    [`${PREACT}/LICENSE`, PREACT],
  ])('the search for missing licenses notices the loss of %s', async (license, owner) => {
    const { root } = await pull('holdfast', 'amd64');
    const removed = join(stack.dir, 'removed');
    renameSync(join(root, license), removed);
    onTestFinished(() => renameSync(removed, join(root, license)));
    expect(findUnlicensed(root)).toContain(owner);
  });
});
