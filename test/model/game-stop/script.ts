/** A scripted run in the model's world. Unlike the invariants, a script also says what must happen. */
import { expect } from 'vitest';
import { revisionOf } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { Random } from '../random.ts';
import { isUp } from './containers.ts';
import type { Draw, Fault } from './draw.ts';
import { Holdfast } from './holdfast.ts';
import { World } from './world.ts';

export const PLAIN: Draw = {
  kind: 'GameDeployment',
  strategy: 'InplaceUpdate',
  policy: 'DisOrdered',
  gate: 'plain',
  readers: 'service',
  syncs: 'atOnce',
  lateSlices: false,
  crashes: false,
  steps: 'instant',
  minReady: 0,
  surge: 0,
  config: 'none',
  preDelete: 'none',
  preUpdate: 'none',
  postUpdate: false,
  sidecar: 'last',
  ports: 'game',
  players: 'all',
  maxWait: false,
  leaveServices: false,
  query: 'same',
  probe: 'none',
  claimsPerPod: undefined,
  claimSeconds: undefined,
  sdk: 'none',
  injected: 'none',
  maxDrainSeconds: undefined,
  joins: false,
  removal: 'drain',
  admissionOutage: false,
  causes: 'all',
  faults: [],
};

/** Follows the workload's first pod. */
export class Script {
  readonly world: World;
  readonly holdfast: Holdfast;
  cutOff = 0;
  /** When players were cut off. */
  readonly cutsMs: number[] = [];

  constructor(features: Partial<Draw>, replicas = 1) {
    this.world = new World({ ...PLAIN, ...features }, new Random(1));
    this.holdfast = new Holdfast(this.world);
    this.edit({ replicas });
    this.world.api.onPodWrite = (before, after) => {
      this.world.noteWrite(before, after);
      const { length } = after && isUp(after, 'game') ? [] : this.world.serverOf(before).players.splice(0);
      this.cutOff += length;
      if (length > 0) this.cutsMs.push(this.world.api.nowMs);
    };
  }

  get pod(): Pod {
    return this.world.api.pods[0]!;
  }

  get pods(): Pod[] {
    return this.world.api.pods;
  }

  get revisions(): string[] {
    return this.pods.map(revisionOf).sort();
  }

  get status() {
    return this.holdfast.plan!.blockers.map(({ reason, message }) => `${reason}: ${message}`).join('\n');
  }

  get saves() {
    return this.world.trace.filter((line) => line.endsWith('save is Successful')).length;
  }

  edit(spec: object): void {
    this.holdfast.workload = this.world.api.update(this.holdfast.workload, { spec });
  }

  setPlayers(length: number, pod = this.pod): void {
    this.world.serverOf(pod).players = Array.from({ length }, () => ({ isCounted: false }));
  }

  /** Runs for two minutes, or until the condition holds. */
  async run(until = () => false): Promise<void> {
    for (let step = 0; step < 60 && !until(); step += 1) {
      for (const pod of this.world.api.pods) this.world.serverOf(pod).isUnlucky = true;
      this.world.tick();
      await this.holdfast.step();
    }
  }

  /** Returns once the servers have started, and each has a counted player. */
  async occupyAll(): Promise<this> {
    await this.run();
    for (const pod of this.pods) this.setPlayers(1, pod);
    await this.run();
    return this;
  }

  async updateOccupied(target: string, fault?: Fault): Promise<this> {
    await this.run();
    this.setPlayers(2);
    if (fault) this.world.faults.add(fault);
    await this.run();
    this.holdfast.target = target;
    await this.run();
    return this;
  }

  async send(command: 'abortedAtMs' | 'skippedAtMs'): Promise<void> {
    this.holdfast.commands.pods[this.pod.metadata.name] = { [command]: this.world.api.nowMs };
    await this.run();
  }

  async expectToWaitAndFinish(): Promise<void> {
    expect(this.status).toMatch(/GateWaiting: Pod \S+ has players/);
    this.setPlayers(0);
    this.world.faults.clear();
    await this.run();
    expect([this.cutOff, this.holdfast.plan?.reached]).toEqual([0, true]);
  }
}

export const ONE_AT_A_TIME = { updateStrategy: { maxUnavailable: 1 } };

export async function start(features: Partial<Draw>, replicas: number, spec: object = ONE_AT_A_TIME): Promise<Script> {
  const script = new Script(features, replicas);
  script.edit(spec);
  await script.run();
  return script;
}

export function freeze({ world, pods }: Script, revision: string, count = pods.length): void {
  for (const pod of pods.filter((each) => revisionOf(each) === revision).slice(0, count))
    world.serverOf(pod).isFrozen = true;
}

/** One of three servers gets the target, and answers. */
export async function reachCanary(features: Partial<Draw>, target = 'r2'): Promise<Script> {
  const script = await start(features, 3, {});
  Object.assign(script.holdfast, { target, partition: 2 });
  await script.run(() => script.holdfast.plan?.reached === true && script.revisions.includes(target));
  return script;
}
