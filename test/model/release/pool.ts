/** A pool of simulated VMs around the real planner. It checks each Command against what the VMs ran and when. */
import assert from 'node:assert/strict';
import { buildOf, idOf } from '../../../core/compute-node/rebuild/source.ts';
import type { RebuildState } from '../../../core/compute-node/rebuild/state.ts';
import type { Member } from '../../../core/release/types.ts';
import { judgeVm } from '../../../core/release/vm-member.ts';
import type { ReleaseSpec } from '../../../crds/release/release.ts';
import { ReleaseScenario } from '../../support/fixtures/release.ts';
import { LONG_AGO, NOW, scenario } from '../../support/fixtures/vm-scenario.ts';

export interface Template {
  image: string;
  size: number;
}

interface Vm {
  spec: Template;
  running: Template;
  /** The image of the kept root disk. */
  previous?: string;
  /** The guest has been ready on its root disk. */
  wasReady: boolean;
  /** The images that it began with, or with which its stage has passed. */
  passed: Set<string>;
  /** The version in which it was last restarted. */
  restartedIn?: string;
  declined?: string;
  guest: 'ready' | 'booting' | 'failed';
  /** It has failed after it was ready. */
  hasCrashed?: boolean;
  /** It is getting another root disk. */
  isFilling?: boolean;
  /** Its stage has passed while it was ready on this root disk. */
  isConfirmed: boolean;
  generation: number;
  version: string;
}

const hash = ({ image, size }: Template): string => `${image}-${size}`;
const stageOf = (id: string): string => id.split('-')[0]!;

function rebuildOf({ spec, running, declined, isFilling, previous }: Vm): RebuildState {
  if (declined === spec.image) return isFilling ? 'returning' : 'aborted';
  if (spec.image !== running.image) return 'pending';
  return isFilling ? 'rebuilding' : previous === undefined ? 'none' : 'rebuilt';
}

const states = new Map<string, Member['state']>();

/** The real judgment of a ComputeNode in this situation. */
function stateOf({ spec, running, declined, guest, isFilling = false, hasCrashed = false }: Vm): Member['state'] {
  const [isAborted, isOnImage] = [declined === spec.image, spec.image === running.image];
  const isChanged = spec.size !== running.size || !(isOnImage || isAborted);
  const key = [isAborted, isOnImage, isChanged, guest, isFilling, hasCrashed].join();
  if (states.has(key)) return states.get(key)!;
  const image = { containerDisk: 'named' };
  const { vm } = scenario({ spec: { image, root: { onImageChange: 'Rebuild' } } });
  const ready = guest === 'ready' ? 'True' : 'False';
  Object.assign(vm.status, {
    observedGeneration: vm.metadata.generation,
    phase: guest === 'failed' ? 'Failed' : 'Running',
    recovery: { cause: 'Rebuild', phase: 'Placed' },
    root: {
      current: { image: isOnImage ? image : { containerDisk: 'other' }, isImporting: isFilling },
      abortedId: isAborted ? idOf(buildOf(vm.spec)) : undefined,
    },
    conditions: [
      { type: 'Ready', status: ready, lastTransitionTime: hasCrashed ? NOW : LONG_AGO },
      ...(isChanged
        ? [{ type: 'RestartRequired', status: 'True', reason: 'SpecChanged', lastTransitionTime: NOW }]
        : []),
    ],
  });
  return states.set(key, judgeVm(vm, undefined).state).get(key)!;
}

export class Pool {
  readonly release: ReleaseScenario;
  readonly vms = new Map<string, Vm>();
  /** The images that a probe or a hook has seen working, each as `<stage> <image>`. */
  readonly #checked = new Set<string>();
  readonly #unprobed: string[];
  /** A user has skipped something in this version. */
  isWaived = false;

  /** The VMs are named `<stage>-<n>`. Each has image `1`, and a kept disk from long ago. */
  constructor(stages: ReleaseSpec['stages'], names: string[], unprobed: string[] = []) {
    this.release = new ReleaseScenario(stages, names);
    this.#unprobed = unprobed;
    const spec = { image: '1', size: 1 };
    for (const id of names) {
      const disks = { running: spec, previous: 'ancient', isConfirmed: true, wasReady: true, passed: new Set(['1']) };
      this.vms.set(id, { spec, ...disks, guest: 'ready', generation: 1, version: '1' });
    }
    this.release.effects = {
      restart: ({ id }, { untested }) => this.#apply(id, () => this.#admit(id, untested)),
      abort: ({ id }) => this.#apply(id, () => this.#abort(id)),
      retry: ({ id }) => this.#apply(id, (vm) => delete vm.declined),
    };
    this.release.editSpec({ version: '1' });
    this.publish().release.settle();
  }

  /** The image of each VM's root disk. */
  get disks(): string {
    return [...this.vms.values()].map(({ running }) => running.image).join(' ');
  }

  #toMember(id: string): Partial<Member> {
    const vm = this.vms.get(id)!;
    const { generation, version, spec, running, guest } = vm;
    return {
      ...{ kind: 'ComputeNode', gate: undefined, generation, version, revision: String(generation) },
      ...{ template: hash(spec), stable: hash(running), images: [spec.image], lacksProbe: this.#unprobed.includes(id) },
      ...{ state: stateOf(vm), rebuild: rebuildOf(vm), isAborted: vm.declined === spec.image },
      ...{ isServing: guest === 'ready', isAvailable: guest === 'ready', disk: running.image },
    };
  }

  #apply(id: string, change: (vm: Vm) => unknown): Partial<Member> {
    change(this.vms.get(id)!);
    return this.#toMember(id);
  }

  /** Shows the VMs to the Release. */
  publish(): this {
    for (const id of this.vms.keys()) this.release.set(id, this.#toMember(id));
    this.#observe();
    return this;
  }

  /** One plan. What it admits is checked against the VMs as it saw them. */
  sync(): void {
    const { release } = this;
    const before = new Set(release.status.admitted?.map(({ member, revision }) => `${member} ${revision}`));
    release.sync();
    for (const { member: id, revision } of release.status.admitted ?? []) {
      if (before.has(`${id} ${revision}`) || this.vms.get(id)!.guest !== 'ready' || this.isWaived) continue;
      for (const [other, vm] of this.vms) {
        const isUpdating = stateOf(vm) === 'Updating' && stageOf(other) !== stageOf(id);
        const isRebuilt = vm.restartedIn === release.status.version && hash(vm.spec) === hash(vm.running);
        const isDown = isRebuilt && vm.guest === 'failed';
        assert(!(isUpdating || isDown), `${id} is restarted while ${other} is out of service`);
      }
    }
  }

  #observe(): void {
    const { status, hookRuns, release } = this.release;
    for (const [id, vm] of this.vms) {
      const stage = status.stages?.find(({ name }) => name === stageOf(id));
      if (vm.guest !== 'ready' || stage === undefined) continue;
      vm.wasReady = true;
      const hasHook = hookRuns.some((run) => run.metadata.name === stage.hookRun && run.status?.phase === 'Successful');
      if (hasHook || !this.#unprobed.includes(id)) this.#checked.add(`${stage.name} ${vm.running.image}`);
      const isAtVersion = vm.version === status.version && vm.version === release.spec.version;
      if (stage.phase === 'Passed' && isAtVersion && stateOf(vm) === 'Current') vm.isConfirmed = true;
      if (vm.isConfirmed) vm.passed.add(vm.running.image);
    }
  }

  edit(id: string, version: string, spec: Template): void {
    const vm = this.vms.get(id)!;
    if (hash(spec) !== hash(vm.spec)) vm.generation += 1;
    if (spec.image !== vm.spec.image) delete vm.declined;
    Object.assign(vm, { version, spec, restartedIn: undefined });
  }

  /** Gives all VMs and the Release a version. */
  commit(version: string, spec: Template = { image: version, size: 1 }): this {
    for (const id of this.vms.keys()) this.edit(id, version, spec);
    this.publish().release.editSpec({ version }).settle();
    return this;
  }

  /** As by the Release, or by a user. */
  restart(id: string, isUntested = false): void {
    const vm = this.vms.get(id)!;
    const image = vm.declined === vm.spec.image ? vm.running.image : vm.spec.image;
    if (image !== vm.running.image) {
      const isKept = (vm.wasReady && !isUntested) || vm.previous === undefined || vm.previous === image;
      const previous = isKept ? vm.running.image : vm.previous;
      Object.assign(vm, { previous, wasReady: vm.previous === image, isFilling: true, isConfirmed: false });
    }
    Object.assign(vm, { running: { ...vm.spec, image }, guest: 'booting', hasCrashed: false });
  }

  crash(id: string): this {
    const vm = this.vms.get(id)!;
    if (vm.guest === 'ready') Object.assign(vm, { guest: 'failed', hasCrashed: true });
    return this.publish();
  }

  /** Ends the boot of each VM that has begun one. */
  boot(guest: 'ready' | 'failed' = 'ready'): this {
    for (const vm of this.vms.values()) if (vm.guest === 'booting') Object.assign(vm, { guest, isFilling: false });
    this.publish().release.settle();
    return this.publish();
  }

  #admit(id: string, isUntested?: boolean): void {
    this.#observe();
    const { spec, running } = this.vms.get(id)!;
    const stages = this.release.release.spec.stages.map(({ name }) => name);
    const earlier = stages.slice(0, stages.indexOf(stageOf(id)));
    const isExempt = earlier.length === 0 || spec.image === running.image || this.isWaived;
    const hasRun = (names: string[]): boolean => names.some((name) => this.#checked.has(`${name} ${spec.image}`));
    const isReturn = spec.image === '1' || this.release.status.rollback || hasRun([stageOf(id)]);
    assert(isExempt || isReturn || hasRun(earlier), `${id} gets image ${spec.image}, which nothing has checked`);
    const vm = this.vms.get(id)!;
    const { previous, passed, version } = vm;
    this.restart(id, isUntested);
    vm.restartedIn = version;
    const hasLost = passed.has(previous ?? '') && previous !== spec.image && !passed.has(vm.previous ?? '');
    assert(!hasLost, `${id} gives up the disk of image ${previous} for that of ${vm.previous}, which has not passed`);
  }

  #abort(id: string): void {
    const vm = this.vms.get(id)!;
    if (vm.declined === vm.spec.image) return;
    vm.declined = vm.spec.image;
    if (vm.running.image !== vm.spec.image) return;
    assert(!vm.isConfirmed, `${id} loses a root disk with which its stage has passed`);
    const others = [...this.vms].filter(([other]) => other !== id && stageOf(other) === stageOf(id));
    const returning = others.filter(([, each]) => each.guest === 'booting' && each.declined !== undefined).length;
    const { maxConcurrent = 1 } = this.release.release.spec.stages.find(({ name }) => name === stageOf(id))!;
    const isWithinLimit = returning < Number(maxConcurrent) && (returning === 0 || returning < others.length);
    assert(vm.guest !== 'ready' || this.isWaived || isWithinLimit, `${id} returns beside ${returning} others`);
    const running = { ...vm.running, image: vm.previous };
    Object.assign(vm, {
      running,
      previous: undefined,
      guest: 'booting',
      isFilling: true,
      wasReady: true,
      hasCrashed: false,
    });
  }
}
