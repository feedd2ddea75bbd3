import { createHash, randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import type { DriveInput } from '../../../apps/vm-agent/config-drive/content.ts';
import { writeConfigDrive } from '../../../apps/vm-agent/config-drive/write.ts';
import { unpackDebianPackages } from '../../../tools/devstack/images/debian.ts';
import { onPath, pip } from '../../../tools/devstack/prerequisites.ts';
import { run } from '../../../tools/devstack/run.ts';
import { withScratch } from '../../../tools/devstack/scratch.ts';
import { cachedBuild, fingerprintSources } from '../../../tools/devstack/vm/cached-build.ts';
import { describeWith } from '../../support/prerequisites.ts';

const neededFor = 'config drive tests';
const PREREQUISITES = [
  onPath('apt-get', neededFor, 'Debian or Ubuntu'),
  onPath('mcopy', neededFor, 'Debian package mtools'),
  onPath('mkfs.fat', neededFor, 'Debian package dosfstools'),
];

const config = {
  uuid: '0b1f6a52-7c0e-4d0a-9d55-3f2f8a6c1e01',
  name: 'database',
  namespace: 'games',
  hostname: 'db-1',
  availabilityZone: 'zone-a',
  sshKeys: ['ssh-ed25519 AAAA first\n', 'ssh-rsa BBBB second'],
  metadata: { role: 'primary', note: 'Zürich "$HOME"\n' },
};
const addresses = {
  address: '10.244.0.5',
  prefixLength: 24,
  mtu: 1400,
  routes: [{ destination: '0.0.0.0', prefixLength: 0, gateway: '10.244.0.1' }],
  nameservers: ['10.96.0.10'],
  searchDomains: ['games.svc.cluster.local', 'cluster.local'],
};
const network = { mac: 'fa:16:3e:12:34:56', addressing: 'DHCP', addresses } as const;

describeWith(PREREQUISITES, 'the config drive', () => {
  let debian: string;
  let directory: string;
  let drive: string;
  const sha256OfDrive = () => createHash('sha256').update(readFileSync(drive)).digest('hex');

  beforeAll(async () => {
    debian = await cachedBuild('cloud-init-packages', (root) => {
      mkdirSync(root);
      return unpackDebianPackages(['cloud-init'], root);
    });
  });
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'holdfast-drive-'));
    drive = join(directory, 'config.img');
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  async function readWithCloudInit(input: DriveInput) {
    await writeConfigDrive(drive, input);
    await run('mcopy', ['-s', '-i', drive, '::/openstack', directory]);
    const macs = [input.network, ...(input.network.extra ?? [])].map(({ mac }) => mac);
    const args = [join(import.meta.dirname, 'read-config-drive.py'), directory, ...macs];
    return JSON.parse(await run(join(debian, 'usr/bin/python3'), args, { env: { PYTHONHOME: join(debian, 'usr') } }));
  }

  it('gives cloud-init the identity, the SSH keys and binary user data of the maximum size', async () => {
    const userData = randomBytes(49_149);
    expect(await readWithCloudInit({ config, network, userData })).toMatchObject({
      metadata: {
        'instance-id': config.uuid,
        'local-hostname': 'db-1',
        availability_zone: 'zone-a',
        meta: config.metadata,
      },
      sshKeys: ['ssh-ed25519 AAAA first', 'ssh-rsa BBBB second'],
      userData: userData.toString('base64'),
      network: [{ name: 'eth0', mac_address: network.mac, subnets: [{ type: 'dhcp4' }] }],
    });
  });

  it('gives cloud-init a static address in both network formats', async () => {
    const read = await readWithCloudInit({
      config: { ...config, sshKeys: [] },
      network: { ...network, addressing: 'Static' },
    });
    const subnet = {
      type: 'static',
      address: '10.244.0.5',
      netmask: '255.255.255.0',
      dns_search: addresses.searchDomains,
    };
    const routes = [{ network: '0.0.0.0', netmask: '0.0.0.0', gateway: '10.244.0.1' }];
    expect(read).toMatchObject({ sshKeys: [], userData: '' });
    expect(read.network).toMatchObject([
      { name: 'eth0', mtu: 1400, subnets: [{ ...subnet, routes }] },
      { type: 'nameserver', address: '10.96.0.10' },
    ]);
    expect(read.legacyNetwork[0]).toMatchObject({ name: 'eth0', subnets: [{ ...subnet, gateway: '10.244.0.1' }] });
  });

  it('gives cloud-init each card, with DHCP or a static address, in both network formats', async () => {
    const storage = {
      ...addresses,
      address: '198.51.100.9',
      mtu: 9000,
      routes: [],
      nameservers: [],
      searchDomains: [],
    };
    const extra = [
      { mac: '06:00:00:00:00:01', addressing: 'DHCP' } as const,
      { mac: '06:00:00:00:00:02', addressing: 'Static', addresses: storage } as const,
    ];
    const read = await readWithCloudInit({ config, network: { ...network, extra } });
    const subnet = { type: 'static', address: '198.51.100.9', netmask: '255.255.255.0' };
    expect(read.network).toMatchObject([
      { name: 'eth0', mac_address: network.mac, subnets: [{ type: 'dhcp4' }] },
      { name: 'eth1', mac_address: '06:00:00:00:00:01', subnets: [{ type: 'dhcp4' }] },
      { name: 'eth2', mac_address: '06:00:00:00:00:02', mtu: 9000, subnets: [{ ...subnet, routes: [] }] },
    ]);
    expect(read.legacyNetwork[2]).toMatchObject({ name: 'eth2', subnets: [subnet] });
  });

  it('names the gateway of a /32 address, which ifupdown then adds as onlink', async () => {
    const routed = { ...network, addressing: 'Static', addresses: { ...addresses, prefixLength: 32 } } as const;
    const read = await readWithCloudInit({ config, network: routed });
    expect(read.network[0].subnets).toMatchObject([{ netmask: '255.255.255.255', gateway: '10.244.0.1' }]);
  });

  it('is a private, sparse file with a valid vfat file system labelled config-2', async () => {
    expect(await writeConfigDrive(drive, { config, network })).toBe(sha256OfDrive());
    const properties = (await run('blkid', ['--probe', '--output', 'export', drive])).split('\n');
    expect(properties).toEqual(expect.arrayContaining(['TYPE=vfat', 'LABEL=config-2']));
    await run('fsck.fat', ['-n', drive]);
    const { size, blocks, mode } = statSync(drive);
    expect({ size, mode: mode & 0o777 }).toEqual({ size: 64 * 1024 * 1024, mode: 0o600 });
    expect(blocks * 512).toBeLessThan(1024 * 1024);
  });

  it('does not depend on the time or, with DHCP, on the pod', async () => {
    const first = await writeConfigDrive(drive, { config, network });
    const otherPod = { ...network, addresses: { ...addresses, address: '10.244.1.9', mtu: 1500 } };
    expect(await writeConfigDrive(drive, { config, network: otherPod })).toBe(first);
    const listing = await run('mdir', ['-/', '-i', drive, '::']);
    expect(new Set(listing.match(/\d{4}-\d\d-\d\d(?= +\d+:\d\d)/g))).toEqual(new Set(['2000-01-01']));
  });

  it('keeps the previous drive if writing fails', async () => {
    const previous = await writeConfigDrive(drive, { config, network });
    const userData = Buffer.alloc(8 * 1024 * 1024);
    await expect(writeConfigDrive(drive, { config, network, userData })).rejects.toThrow('Disk full');
    expect(sha256OfDrive()).toBe(previous);
    expect(readdirSync(directory)).toEqual(['config.img']);
  });

  it('removes what an interrupted attempt left', async () => {
    mkdirSync(`${drive}.staging`);
    writeFileSync(join(`${drive}.staging`, 'drive.img'), 'partial');
    await writeConfigDrive(drive, { config, network });
    expect(readdirSync(directory)).toEqual(['config.img']);
  });
});

describeWith([...PREREQUISITES, pip(neededFor)], "cloudbase-init's reader", () => {
  const REQUIREMENTS = 'test/integration/vm-network/cloudbase-init.txt';
  const password = 'Grüße "aus" \\Zürich';
  const userData = Buffer.from('#ps1_sysnative\r\nWrite-Host hello\r\n');
  let packages: string;

  beforeAll(async () => {
    packages = await cachedBuild(`cloudbase-init-${fingerprintSources(REQUIREMENTS)}`, async (target) => {
      const install = ['-m', 'pip', 'install', '--quiet', '--no-deps', '--disable-pip-version-check'];
      const requirements = join(import.meta.dirname, basename(REQUIREMENTS));
      await run('python3', [...install, '--target', target, '--requirement', requirements]);
    });
  });

  const read = (addressing: 'DHCP' | 'Static') =>
    withScratch(async (scratch) => {
      const drive = join(scratch, 'config.img');
      await writeConfigDrive(drive, {
        config: { ...config, password },
        network: { ...network, addressing },
        userData,
        isWindows: true,
      });
      for (const program of ['mlabel', 'mcopy'])
        writeFileSync(join(scratch, `${program}.exe`), `#!/bin/sh\nexec ${program} "$@"\n`, { mode: 0o755 });
      const args = [join(import.meta.dirname, 'read-with-cloudbase-init.py'), drive, scratch];
      return JSON.parse(await run('python3', args, { env: { PYTHONPATH: packages } }));
    });

  it('finds the drive, and on it the host name, keys, password, user data and network', async () => {
    expect(await read('Static')).toMatchObject({
      instanceId: config.uuid,
      hostname: 'db-1',
      sshKeys: ['ssh-ed25519 AAAA first', 'ssh-rsa BBBB second'],
      password,
      userData: userData.toString('base64'),
      network: {
        links: [{ mac_address: network.mac, mtu: 1400 }],
        networks: [
          {
            address_cidr: '10.244.0.5/24',
            dns_nameservers: ['10.96.0.10'],
            routes: [{ network_cidr: '0.0.0.0/0', gateway: '10.244.0.1' }],
          },
        ],
      },
    });
  });

  it('finds the MTU, but no address to set, with DHCP', async () => {
    expect((await read('DHCP')).network).toMatchObject({
      links: [{ mac_address: network.mac, mtu: 1400 }],
      networks: [],
    });
  });
});
