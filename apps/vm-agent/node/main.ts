/** The entry point of the node agent, which runs on every node that offers VMs. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { PROTOCOL } from '../../../core/compute-node/agent-protocol.ts';
import { DISK_ROOT, NODE_REPORT_ANNOTATION } from '../../../core/compute-node/names.ts';
import {
  CHECK_DIRECTORY,
  DEVICE_DIRECTORY,
  HOST_DEV,
  PLUGIN_DIRECTORY,
  READINESS_PORT,
} from '../../../core/compute-node/node-agent-settings.ts';
import { log } from '../../agent-common/log.ts';
import { annotateOwnPod } from '../../agent-common/own-pod.ts';
import { parseAccelerator } from './accelerator.ts';
import { readBridgeError, readCpuSupport } from './check/result.ts';
import { cpuFingerprint, cpuVendor } from './cpu-fingerprint.ts';
import { DevicePlugin } from './device-plugin.ts';
import { copyDevices, selectDevices } from './devices.ts';
import { createDiskLister } from './disks.ts';
import { NodeAgent } from './node-agent.ts';
import { isOnOneFileSystem, isShortOfSpace } from './space.ts';
import { readSharedTopology } from './topology.ts';

/** Runs until SIGTERM. `args` are the arguments after `node`. @throws Error if the node cannot run VMs. */
export async function runNodeAgent(args: string[]): Promise<void> {
  const accelerator = parseAccelerator(args);
  const devices = copyDevices(selectDevices(accelerator, HOST_DEV), HOST_DEV, DEVICE_DIRECTORY);
  log(`providing ${devices.map(({ containerPath }) => containerPath).join(', ')}`);
  const bridgeError = readBridgeError(CHECK_DIRECTORY);
  if (bridgeError !== undefined) log(`this node gets new VMs only in User mode: ${bridgeError}`);
  const listDisks = createDiskLister(DISK_ROOT, log);
  const cpuinfo = accelerator === 'kvm' ? readFileSync('/proc/cpuinfo', 'utf8') : undefined;
  const cpuSupport = readCpuSupport(CHECK_DIRECTORY);
  const sharesKubeletFileSystem = isOnOneFileSystem(DISK_ROOT, PLUGIN_DIRECTORY);
  const agent = new NodeAgent({
    plugin: new DevicePlugin(PLUGIN_DIRECTORY, devices),
    readReport: () => ({
      protocol: PROTOCOL,
      accelerator,
      numaNodes: readSharedTopology(),
      disks: listDisks(),
      cpuFingerprint: cpuinfo && cpuFingerprint(cpuinfo),
      cpuVendor: cpuinfo && cpuVendor(cpuinfo),
      cpuSupport,
      bridgeError,
      isShortOfSpace: isShortOfSpace(DISK_ROOT, PLUGIN_DIRECTORY),
      sharesKubeletFileSystem,
    }),
    writeReport: (json) => annotateOwnPod(NODE_REPORT_ANNOTATION, json),
    log,
    intervalMs: 1000,
  });
  const stopped = new AbortController();
  process.once('SIGTERM', () => stopped.abort());
  const readiness = createServer((_request, response) => response.writeHead(agent.isReady ? 200 : 503).end());
  await once(readiness.listen(READINESS_PORT), 'listening');
  await agent.run(stopped.signal);
  readiness.close();
}
