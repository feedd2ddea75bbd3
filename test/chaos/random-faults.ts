/**
 * Applies random, overlapping user actions and faults to a workload on real servers, followed by a final spec.
 * test/model/scenarios/random-script.ts does the same for the planner alone, thousands of times.
 */

import type { GameWorkload } from '../../crds/game-workload.ts';
import type { GameFixture } from '../integration/game-deployment/fixture.ts';
import {
  conditionOf,
  type GameNamespace,
  imageOf,
  isCurrent,
  isTrue,
} from '../integration/game-deployment/game-namespace.ts';
import { hook } from '../integration/game-deployment/in-place-hooks.ts';
import { gameDeployment, hookTemplate } from '../integration/game-deployment/manifests.ts';
import { gameStatefulSet } from '../integration/game-stateful-set/manifests.ts';
import { Random } from '../model/random.ts';
import { HOOKS, MAX_REPLICAS, TYPES, USER_COMMANDS } from '../model/scenarios/random-script.ts';
import { eventually } from '../support/eventually.ts';

const NAME = 'lobby';
const ACTION_COUNT = 8;
/** The maximum delay between two actions, in polls. There are five polls per second. */
const MAX_DELAY_POLLS = 40;
/** Pods with this image never start. */
const BROKEN_IMAGE = 'game:404';

export class RandomFaultScenario {
  readonly #random: Random;
  readonly #isStatefulSet: boolean;
  readonly #fixture: GameFixture;
  readonly #namespace: GameNamespace<GameWorkload>;
  readonly #entries: string[] = [];

  private constructor(
    fixture: GameFixture,
    namespace: GameNamespace<GameWorkload>,
    random: Random,
    isStatefulSet: boolean,
  ) {
    this.#fixture = fixture;
    this.#namespace = namespace;
    this.#random = random;
    this.#isStatefulSet = isStatefulSet;
  }

  static async start(fixture: GameFixture, seed: number): Promise<RandomFaultScenario> {
    const isStatefulSet = seed % 2 === 1;
    const created = await fixture.namespace(`faults-${seed}`);
    const namespace = (isStatefulSet ? created.statefulSets : created) as GameNamespace<GameWorkload>;
    const scenario = new RandomFaultScenario(fixture, namespace, new Random(seed), isStatefulSet);
    await scenario.#create();
    return scenario;
  }

  /** All actions so far, for debugging a failure. */
  get actionLog(): string {
    return this.#entries.join('\n');
  }

  async runActions(): Promise<void> {
    for (let index = 0; index < ACTION_COUNT; index += 1) {
      await this.#runRandomAction();
      await this.#waitRandomDelay();
    }
  }

  /** Makes the hooks pass, applies the final spec, and waits until every pod matches it. */
  async assertConverges(): Promise<void> {
    this.#setHookResponse(() => 10);
    const replicas = 1 + this.#random.below(MAX_REPLICAS - 1);
    const rollingUpdate = { partition: null, maxSurge: null, maxUnavailable: 1 };
    const limits = this.#isStatefulSet ? { rollingUpdate } : rollingUpdate;
    const updateStrategy = { type: 'InplaceUpdate', paused: false, canary: null, ...limits };
    await this.#edit({ replicas, updateStrategy, ...this.#template('game:9') });
    await this.#sendCommand('retry');
    await eventually(`${this.#namespace.name} converges to the final spec`, () => this.#describeState('game:9'), {
      until: (state) => state === `Ready with ${replicas} of ${replicas} pods`,
    });
  }

  async #describeState(image: string): Promise<string> {
    const workload = await this.#namespace.workload(NAME);
    const pods = await this.#namespace.pods();
    const isReady = isCurrent(workload) && isTrue(workload, 'Ready');
    const updated = pods.filter((pod) => imageOf(pod) === image);
    const readiness = isReady ? 'Ready' : conditionOf(workload, 'Ready')?.message;
    return `${readiness} with ${updated.length} of ${pods.length} pods`;
  }

  async #create(): Promise<void> {
    const random = this.#random;
    const path = `/${this.#namespace.name}`;
    this.#setHookResponse((requestNumber) => (requestNumber % 3 === 0 ? 99 : 10));
    await this.#namespace.apply(hookTemplate('check', this.#fixture.target.origin + path));
    const hooks = random.chance(0.4) ? HOOKS.filter(() => random.chance(0.5)).map((name) => [name, hook('check')]) : [];
    const spec = { replicas: 1 + random.below(MAX_REPLICAS - 1), ...Object.fromEntries(hooks) };
    const podManagementPolicy = random.pick(['OrderedReady', 'Parallel'] as const);
    const manifest = this.#isStatefulSet
      ? gameStatefulSet(NAME, { ...spec, podManagementPolicy, updateStrategy: this.#randomStrategy() })
      : gameDeployment(NAME, { ...spec, updateStrategy: this.#randomStrategy() });
    this.#entries.push(JSON.stringify(manifest.spec));
    await this.#namespace.apply(manifest);
  }

  #setHookResponse(age: (requestNumber: number) => number): void {
    this.#fixture.target.respond(`/${this.#namespace.name}`, (requestNumber) => ({ value: age(requestNumber) }));
  }

  #randomStrategy(): object {
    const random = this.#random;
    const maxSurge = random.pick([0, 0, 1, '25%'])!;
    const limits = {
      maxSurge,
      maxUnavailable: random.pick([1, 2, '50%']),
      partition: random.pick([0, 0, 1, 3, '50%']),
    };
    const steps = [
      { partition: 2 },
      { pause: random.chance(0.5) ? {} : { duration: 3 } },
      { partition: random.below(2) },
    ];
    const canary = random.chance(0.3) ? { steps } : undefined;
    return { type: random.pick(TYPES), ...(this.#isStatefulSet ? { rollingUpdate: limits } : limits), canary };
  }

  #template(image: string, annotations = {}): object {
    return { template: { metadata: { annotations }, spec: { containers: [{ name: 'game', image }] } } };
  }

  async #runRandomAction(): Promise<void> {
    const random = this.#random;
    const pick = <T>(items: readonly T[]): T => random.pick(items) as T;
    const image = () => pick(['game:1', 'game:2', 'game:3', BROKEN_IMAGE]);
    const actions: (() => Promise<unknown>)[] = [
      () => this.#edit(this.#template(image())),
      () => this.#edit(this.#template(image())),
      () => this.#edit(this.#template(image(), { map: pick(['desert', 'ice']) })),
      () => this.#edit({ replicas: random.below(MAX_REPLICAS) }),
      () => this.#edit({ replicas: random.below(MAX_REPLICAS) }),
      () => this.#edit({ updateStrategy: { paused: random.chance(0.5) } }),
      () => this.#edit({ updateStrategy: { canary: null, ...this.#randomStrategy() } }),
      () => this.#sendCommand(pick(USER_COMMANDS)),
      () => this.#sendCommand(pick(USER_COMMANDS)),
      () => this.#deletePod(),
      () => this.#killController(),
      () => this.#recreateWorkload(),
      () => this.#terminateOrReset(pick(['workloadId', 'rolloutId'])),
    ];
    await pick(actions)();
  }

  #edit(spec: object): Promise<void> {
    this.#log(JSON.stringify(spec));
    return this.#namespace.patch(NAME, { spec });
  }

  /** A rejected command is logged and does not fail the test. */
  async #sendCommand(command: string): Promise<void> {
    const { code, stdout, stderr } = await this.#fixture.holdfast([
      command,
      `${this.#isStatefulSet ? 'gsts' : 'gd'}/${NAME}`,
      '-n',
      this.#namespace.name,
    ]);
    this.#log(`${command}: ${code} ${(stdout + stderr).trim()}`);
  }

  async #deletePod(): Promise<void> {
    const pod = this.#random.pick(await this.#namespace.pods());
    if (pod === undefined) return;
    this.#log(`delete ${pod.metadata.name}`);
    await this.#namespace.kubectl('delete', 'pod', pod.metadata.name, '--wait=false', '--ignore-not-found');
  }

  #killController(): Promise<void> {
    this.#log('kill -9 of the controller');
    return this.#fixture.replaceController();
  }

  /** Replaces the workload with a new object of the same name, keeping its pods. */
  async #recreateWorkload(): Promise<void> {
    const { apiVersion, kind, metadata, spec } = await this.#namespace.workload(NAME);
    this.#log('delete --cascade=orphan, and create it again');
    await this.#namespace.kubectl('delete', kind.toLowerCase(), NAME, '--cascade=orphan');
    await this.#namespace.apply({ apiVersion, kind, metadata: { name: NAME, labels: metadata.labels }, spec });
  }

  async #terminateOrReset(which: 'workloadId' | 'rolloutId'): Promise<void> {
    const id = this.#namespace[which](NAME);
    const command = this.#random.pick([['terminate'], ['reset', '--type', 'FirstWorkflowTask']])!;
    const { code } = await this.#fixture.temporal([
      'workflow',
      ...command,
      '-w',
      id,
      '--reason',
      'randomized fault test',
    ]);
    this.#log(`${command[0]} ${id}: ${code}`);
  }

  #log(what: string): void {
    this.#entries.push(`${new Date().toISOString()} ${what}`);
  }

  async #waitRandomDelay(): Promise<void> {
    let polls = this.#random.below(MAX_DELAY_POLLS);
    await this.#namespace.eventually('the delay has elapsed', () => {
      polls -= 1;
      return polls < 0;
    });
  }
}
