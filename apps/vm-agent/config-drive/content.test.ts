import { expect, test } from 'vitest';
import { driveContent } from './content.ts';

const GATEWAY = '169.254.1.1';
const CONFIG = {
  uuid: 'u',
  name: 'db',
  namespace: 'games',
  hostname: 'db',
  availabilityZone: 'a',
  sshKeys: [],
  metadata: {},
};

test.each([
  [32, GATEWAY],
  [24, undefined],
])('for ifupdown, a static /%i address has the additional gateway key %s', (prefixLength, gateway) => {
  const routes = [{ destination: '0.0.0.0', prefixLength: 0, gateway: GATEWAY }];
  const addresses = { address: '10.244.0.5', prefixLength, mtu: 1400, routes, nameservers: [], searchDomains: [] };
  const [versioned] = driveContent({
    config: CONFIG,
    network: { mac: '02:00:00:00:00:01', addressing: 'Static', addresses },
  });
  expect(JSON.parse(String(versioned!.files['network_data.json'])).networks[0].gateway).toBe(gateway);
});

test('only a drive with a password differs each time, so that its checksum confirms no guess', () => {
  const network = { mac: '02:00:00:00:00:01', addressing: 'DHCP' } as const;
  const metaData = (password?: string) =>
    JSON.parse(String(driveContent({ config: { ...CONFIG, password }, network })[0]!.files['meta_data.json']));
  expect(metaData()).toEqual(metaData());
  expect(metaData()).not.toHaveProperty('admin_pass');
  expect(metaData('secret').admin_pass).toBe('secret');
  expect(metaData('secret')).not.toEqual(metaData('secret'));
});

test('one card has the network files of 0.9, and only Windows gets its MTU beside DHCP', () => {
  const network = { mac: '02:00:00:00:00:01', addressing: 'DHCP', mtu: 1400 } as const;
  const [versioned, legacy] = driveContent({ config: CONFIG, network });
  expect(versioned!.files['network_data.json']).toBe(
    '{"links":[{"id":"interface0","type":"phy","ethernet_mac_address":"02:00:00:00:00:01"}],"networks":[{"id":"network0","link":"interface0","network_id":"u","type":"ipv4_dhcp"}],"services":[]}',
  );
  expect(legacy!.files['0000']).toBe('auto lo\niface lo inet loopback\n\nauto eth0\niface eth0 inet dhcp\n');
  const [windows] = driveContent({ config: CONFIG, network, isWindows: true });
  expect(JSON.parse(String(windows!.files['network_data.json'])).links[0].mtu).toBe(1400);
});
