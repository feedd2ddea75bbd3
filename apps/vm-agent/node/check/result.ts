/** What the node check leaves for the node agent. */
import { join } from 'node:path';
import type { CpuSupport } from '../../../../core/compute-node/protocol.ts';
import { messageOf } from '../../../agent-common/failure.ts';
import { log } from '../../../agent-common/log.ts';
import { readShared } from '../../files.ts';
import { CPU_ANSWER_FILE, parseCpuSupport } from './cpu-support.ts';

export const BRIDGE_ERROR_FILE = 'bridge.error';

export const readBridgeError = (directory: string): string | undefined =>
  readShared(join(directory, BRIDGE_ERROR_FILE))?.toString().trim();

export function readCpuSupport(directory: string): CpuSupport | undefined {
  try {
    return parseCpuSupport(readShared(join(directory, CPU_ANSWER_FILE))?.toString() ?? '');
  } catch (error) {
    log(`cannot report the CPU models of this node: ${messageOf(error)}`);
    return undefined;
  }
}
