/** A guest with qemu-guest-agent, which runs its commands in order, and the launcher that guards it. Time goes in ticks. */
import { AgentError } from '../../../apps/agent-common/failure.ts';
import { badAnswer, type Execute, GuestRefusal } from '../../../apps/vm-agent/guest-agent/port.ts';
import type { Random } from '../random.ts';

export const TICK_MS = 500;
const GUARD_MS = 5000;
const FREEZE = 'guest-fsfreeze-freeze';
/** A freeze hook can be silent for this long. A freeze that takes longer is flushing. */
const MAX_SILENT_TICKS = 115;
const THAW = 'guest-fsfreeze-thaw';

interface Command {
  name: string;
  ticks: number;
  hangs?: boolean;
  flushes?: boolean;
  settle?: (result: unknown) => void;
}

export class Guest {
  isFrozen = false;
  isPaused = false;
  isAgentUp = true;
  /** The guest agent is in a freeze that never ends. */
  isHung = false;
  /** The share of its freezes that hang. */
  hangChance = 0;
  /** How many freezes it has been asked for. */
  freezeCount = 0;
  /** The content of the flag. */
  heartbeat?: number;
  readonly #random: Random;
  #commands: Command[] = [];
  #writtenBytes = 0;
  #guard?: { seen: number; thawed?: number; atMs: number };

  constructor(random: Random) {
    this.#random = random;
  }

  get isIdle(): boolean {
    return this.#commands.length === 0;
  }

  /** The guest agent works on a freeze that will end. */
  get isFreezing(): boolean {
    const [command] = this.#commands;
    return command?.name === FREEZE && !command.hangs && this.isAgentUp;
  }

  readonly queryWrittenBytes = async (): Promise<number> => this.#writtenBytes;

  async requireListener(): Promise<void> {
    if (!this.isAgentUp) throw new AgentError('NoGuestAgent', 'none');
    if (this.isPaused) throw new Error('paused');
  }

  readonly execute: Execute = (name, _args, timeoutMs = 10_000) =>
    new Promise((resolve, reject) => {
      const timer = setTimeout(reject, timeoutMs, badAnswer(name));
      const settle = (result: unknown) => {
        clearTimeout(timer);
        (result instanceof Error ? reject : resolve)(result);
      };
      const isSlow = this.#random.chance(name === FREEZE ? 0.3 : 0.03);
      const ticks = isSlow ? this.#random.below(200) : 0;
      if (name === FREEZE) this.freezeCount++;
      const hangs = name === FREEZE && this.#random.chance(this.hangChance);
      this.#commands.push({ name, ticks, hangs, flushes: name === FREEZE && ticks > MAX_SILENT_TICKS, settle });
    });

  /** A guest agent that dies loses what it has read. It remembers a freeze in a file. */
  killAgent(): void {
    if (this.isHung) return;
    this.isAgentUp = false;
    this.#commands.shift();
  }

  boot(): void {
    Object.assign(this, { isFrozen: false, isPaused: false, isAgentUp: true, isHung: false, heartbeat: undefined });
    this.#commands = [];
    this.#guard = undefined;
  }

  startGuard(): void {
    this.#guard ??= { seen: this.heartbeat ?? 0, atMs: Date.now() };
  }

  /** The guest has moved to a pod with new FIFOs and no flag. */
  move(): void {
    this.#commands = this.#commands.slice(0, 1);
    this.heartbeat = undefined;
  }

  tick(): void {
    this.#tickGuard();
    const [command] = this.#commands;
    if (!command || this.isPaused || !this.isAgentUp) return;
    this.isHung ||= command.hangs === true;
    if (command.flushes && !this.isHung) this.#writtenBytes += 2 ** 19;
    if (this.isHung || command.ticks-- > 0) return;
    this.#commands.shift();
    const result = this.#run(command.name);
    command.settle?.(result);
  }

  #tickGuard(): void {
    const guard = this.#guard;
    if (!guard || Date.now() < guard.atMs + GUARD_MS) return;
    if (this.heartbeat === guard.seen && guard.seen !== guard.thawed) {
      this.#commands.push({ name: THAW, ticks: 0 });
      guard.thawed = guard.seen;
    }
    this.#guard = this.heartbeat === undefined ? undefined : { ...guard, seen: this.heartbeat, atMs: Date.now() };
  }

  #run(name: string): unknown {
    const wasFrozen = this.isFrozen;
    if (name === 'guest-fsfreeze-status') return wasFrozen ? 'frozen' : 'thawed';
    if (name === 'guest-info') return { supported_commands: [{ name: THAW, enabled: true }] };
    if (name === THAW) {
      this.isFrozen = false;
      return Number(wasFrozen);
    }
    if (wasFrozen || this.#random.chance(0.05)) return new GuestRefusal(name, 'no');
    if (name === 'guest-get-time') return Date.now() * 1e6 + 1e12;
    if (name !== FREEZE) return [{ 'ip-addresses': [{ 'ip-address': '192.0.2.15' }] }];
    this.isFrozen = true;
    return 1;
  }
}
