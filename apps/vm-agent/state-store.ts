/** Stores the agent's state with the disk, and locks that directory against other pods. */
import { spawnSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { VmDirectories } from '../../core/compute-node/pod/layout.ts';
import type { PowerStatus, VmDefinition } from '../../core/compute-node/protocol.ts';
import { parseJson } from '../../core/util/parse-json.ts';
import { BackgroundWriter } from '../agent-common/background-writer.ts';
import { AgentError } from '../agent-common/failure.ts';
import { describeOwner, writeOwnerFile } from './disk/owner-file.ts';
import { readShared, renameDurably, writeAtomically } from './files.ts';
import { INITIAL_STATE, type PowerState } from './power/types.ts';

const STATE_FILE = 'agent.json';
/** Raise this only for a change that older agents would misread. They refuse the file. */
const VERSION = 2;
/** The agent of 0.9.0 accepts only this version. It would leave data disk files out of a move or a backup. */
const VERSION_WITHOUT_DATA_FILES = 1;
/** How long full or slow storage can delay a power action. */
const FLUSH_TIMEOUT_MS = 1000;

interface StoredState {
  /** From the definition of the VM that this state belongs to. */
  adoptedBy?: string;
  power: PowerState;
  /** The last report, so that a restarted agent repeats it unchanged. */
  status?: PowerStatus;
  /** True if the directory has the file of a data disk, or is about to get one. */
  hasDataFiles?: boolean;
}

/** A second copy in the pod's memory takes precedence, because the disk's file system can be full. */
export class StateStore {
  readonly #directories: VmDirectories;
  readonly #writer: BackgroundWriter;
  readonly #ownerWriter: BackgroundWriter;
  #isLocked = false;

  constructor(directories: VmDirectories) {
    this.#directories = directories;
    const path = join(directories.state, STATE_FILE);
    this.#writer = new BackgroundWriter('state file', async (content) => {
      await writeFile(`${path}.tmp`, content);
      await renameDurably(`${path}.tmp`, path);
    });
    this.#ownerWriter = new BackgroundWriter('owner file', (owner) => writeOwnerFile(directories, owner));
  }

  /** Takes the lock, which lasts until this process exits. @throws AgentError if the state cannot be used. */
  async open(definition: VmDefinition): Promise<StoredState> {
    const { run, state } = this.#directories;
    this.#isLocked ||= tryLock(join(state, 'lock'));
    if (!this.#isLocked) throw new AgentError('DiskLocked', 'Another pod is using the disk of spec.root');
    await this.saveOwner(definition);
    // A pod belongs to one VM, so its own copy is never another VM's.
    const own = readShared(join(run, STATE_FILE));
    if (own) return parseState(String(own));
    const stored = readShared(join(state, STATE_FILE));
    return stored && !isOfOtherVm(String(stored), definition) ? parseState(String(stored)) : { power: INITIAL_STATE };
  }

  /** Needs the lock. After an upgrade, the aliases of a disk arrive while the agent runs. */
  async saveOwner(definition: VmDefinition): Promise<void> {
    if (this.#ownerWriter.set(describeOwner(definition))) await this.#ownerWriter.flush(FLUSH_TIMEOUT_MS);
  }

  /** Waits at most `timeoutMs` for the copy with the disk. */
  async save(state: StoredState, timeoutMs: number = FLUSH_TIMEOUT_MS): Promise<void> {
    const { adoptedBy, power, status, hasDataFiles } = state;
    const version = hasDataFiles ? VERSION : VERSION_WITHOUT_DATA_FILES;
    const content = JSON.stringify({ version, adoptedBy, power, status });
    if (!this.#writer.set(content)) return;
    writeAtomically(join(this.#directories.run, STATE_FILE), content);
    if (timeoutMs > 0) await this.#writer.flush(timeoutMs);
  }

  /** Resolves to whether the copy with the disk is current within `timeoutMs`. */
  flush(timeoutMs: number): Promise<boolean> {
    return this.#writer.flush(timeoutMs);
  }
}

/** The `storageOf` each data disk with which a guest last booted from this directory. */
export function readBootedDataDisks(directory: string): string[] {
  return parseJson<StoredState>(String(readShared(join(directory, STATE_FILE))))?.power?.dataDisks ?? [];
}

/** Node has no flock(2). The lock belongs to the open file, so it remains after the flock program exits. */
export function tryLock(path: string): boolean {
  const file = openSync(path, 'a');
  const { status, error, stderr } = spawnSync('flock', ['-n', '3'], { stdio: ['ignore', 'ignore', 'pipe', file] });
  if (status === 0) return true;
  closeSync(file);
  if (status === 1) return false;
  throw error ?? new Error(`The storage of spec.root cannot be locked: ${stderr}`);
}

function isOfOtherVm(content: string, { adoptedBy }: VmDefinition): boolean {
  try {
    const stored = JSON.parse(content);
    // A newer agent may keep the field elsewhere. `parseState` refuses its file.
    if (stored.version > VERSION) return false;
    return stored.adoptedBy !== adoptedBy;
  } catch {
    // The damage of an earlier VM's file must not keep its disk from being used.
    return adoptedBy !== undefined && !content.includes(adoptedBy);
  }
}

function parseState(content: string): StoredState {
  let problem = 'is damaged. Remove it to continue with the same disk and a new boot count';
  try {
    const { version, power, status } = JSON.parse(content);
    if (version <= VERSION && Number.isInteger(power.lastBootId)) return { power, status };
    if (version > VERSION) problem = 'was written by a newer agent. Upgrade the agent image';
  } catch {
    // Reported below.
  }
  throw new AgentError('StateUnreadable', `${STATE_FILE} in the disk's directory ${problem}`);
}
