/** The files of an OpenStack config drive. */
import type { GuestConfig } from '../../core/compute-node/protocol.ts';
import type { GuestInterface } from '../network/guest-network.ts';
import { interfacesFile, networkData } from './network-data.ts';

export interface DriveInput {
  config: GuestConfig;
  userData?: Buffer;
  network: GuestInterface;
}

/** Files by name, and the directories that each have a copy of them. */
export interface FileSet {
  directories: string[];
  files: Record<string, string | Buffer>;
}

export const ROOT_DIRECTORY = 'openstack';

/** cloud-init reads the newest date that it knows, and cloudbase-init reads `latest`. */
const VERSIONS = [
  '2012-08-10',
  '2013-04-04',
  '2013-10-17',
  '2015-10-15',
  '2016-06-30',
  '2016-10-06',
  '2017-02-22',
  '2018-08-27',
  'latest',
];

export function driveContent({ config, userData, network }: DriveInput): FileSet[] {
  const files = {
    'meta_data.json': JSON.stringify(metaData(config)),
    'network_data.json': JSON.stringify(networkData(network, config.uuid)),
    'vendor_data.json': '{}',
    'vendor_data2.json': '{}',
    ...(userData && { user_data: userData }),
  };
  return [
    { directories: VERSIONS.map((version) => `${ROOT_DIRECTORY}/${version}`), files },
    { directories: [`${ROOT_DIRECTORY}/content`], files: { '0000': interfacesFile(network) } },
  ];
}

function metaData(config: GuestConfig): object {
  const keys = config.sshKeys.map((key, index) => ({ name: `key-${index}`, type: 'ssh', data: key.trim() }));
  return {
    uuid: config.uuid,
    name: config.name,
    hostname: config.hostname,
    project_id: config.namespace,
    availability_zone: config.availabilityZone,
    launch_index: 0,
    meta: Object.fromEntries(Object.entries(config.metadata).toSorted(([a], [b]) => (a < b ? -1 : 1))),
    public_keys: Object.fromEntries(keys.map(({ name, data }) => [name, data])),
    keys,
    devices: [],
    network_config: { content_path: '/content/0000' },
  };
}
