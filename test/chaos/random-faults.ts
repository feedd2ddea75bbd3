/**
 * One bad day of a workload on real servers: what people do to it by chance, on top of each other, until they make up their minds.
 * test/model/scenarios/random-script.ts is the same for the planner alone, thousands of times.
 */

import type { GameWorkload } from '../../crds/game-workload.ts';
import type { GameScene } from '../integration/game-deployment/fixture.ts';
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
const ACTS = 8;
/** Whoever comes last waits while others still kill the controller. */
const PATIENCE_MS = 360_000;
/** Looks between two acts, at most: five a second. */
const MOST_LOOKS = 40;
/** No pod of it ever starts. */
const BROKEN = 'game:404';

export class BadDay {
  readonly #random: Random;
  readonly #isSet: boolean;
  readonly #scene: GameScene;
  readonly #space: GameNamespace<GameWorkload>;
  readonly #did: string[] = [];

  private constructor(scene: GameScene, space: GameNamespace<GameWorkload>, random: Random, isSet: boolean) {
    this.#scene = scene;
    this.#space = space;
    this.#random = random;
    this.#isSet = isSet;
  }

  static async begin(scene: GameScene, seed: number): Promise<BadDay> {
    const isSet = seed % 2 === 1;
    const namespace = await scene.namespace(`bad-day-${seed}`);
    const space = (isSet ? namespace.sets : namespace) as GameNamespace<GameWorkload>;
    const day = new BadDay(scene, space, new Random(seed), isSet);
    await day.#create();
    return day;
  }

  /** All that was done, for who has to find out what went wrong. */
  get diary(): string {
    return this.#did.join('\n');
  }

  async live(): Promise<void> {
    for (let act = 0; act < ACTS; act += 1) {
      await this.#act();
      await this.#someTime();
    }
  }

  /** One more edit says what is wanted, hooks answer well, and every pod serves that. */
  async end(): Promise<void> {
    this.#answerHooks(() => 10);
    const replicas = 1 + this.#random.below(MAX_REPLICAS - 1);
    const rollingUpdate = { partition: null, maxSurge: null, maxUnavailable: 1 };
    const budgets = this.#isSet ? { rollingUpdate } : rollingUpdate;
    const updateStrategy = { type: 'InplaceUpdate', paused: false, canary: null, ...budgets };
    await this.#edit({ replicas, updateStrategy, ...this.#template('game:9') });
    await this.#say('retry');
    await eventually(`${this.#space.name} serves what was asked for last`, () => this.#served('game:9'), {
      ...{ timeoutMs: PATIENCE_MS, intervalMs: 500 },
      until: (served) => served === `Ready with ${replicas} of ${replicas} pods`,
    });
  }

  async #served(image: string): Promise<string> {
    const workload = await this.#space.workload(NAME);
    const pods = await this.#space.pods();
    const isReady = isCurrent(workload) && isTrue(workload, 'Ready');
    const updated = pods.filter((pod) => imageOf(pod) === image);
    const said = isReady ? 'Ready' : conditionOf(workload, 'Ready')?.message;
    return `${said} with ${updated.length} of ${pods.length} pods`;
  }

  async #create(): Promise<void> {
    const random = this.#random;
    const path = `/${this.#space.name}`;
    this.#answerHooks((question) => (question % 3 === 0 ? 99 : 10));
    await this.#space.apply(hookTemplate('asked', this.#scene.target.origin + path));
    const hooks = random.chance(0.4) ? HOOKS.filter(() => random.chance(0.5)).map((name) => [name, hook('asked')]) : [];
    const given = { replicas: 1 + random.below(MAX_REPLICAS - 1), ...Object.fromEntries(hooks) };
    const podManagementPolicy = random.pick(['OrderedReady', 'Parallel'] as const);
    const manifest = this.#isSet
      ? gameStatefulSet(NAME, { ...given, podManagementPolicy, updateStrategy: this.#strategy() })
      : gameDeployment(NAME, { ...given, updateStrategy: this.#strategy() });
    this.#did.push(JSON.stringify(manifest.spec));
    await this.#space.apply(manifest);
  }

  #answerHooks(age: (question: number) => number): void {
    this.#scene.target.answer(`/${this.#space.name}`, (question) => ({ value: age(question) }));
  }

  #strategy(): object {
    const random = this.#random;
    const maxSurge = random.pick([0, 0, 1, '25%'])!;
    const budgets = {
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
    return { type: random.pick(TYPES), ...(this.#isSet ? { rollingUpdate: budgets } : budgets), canary };
  }

  #template(image: string, annotations = {}): object {
    return { template: { metadata: { annotations }, spec: { containers: [{ name: 'game', image }] } } };
  }

  async #act(): Promise<void> {
    const random = this.#random;
    const some = <T>(items: readonly T[]): T => random.pick(items) as T;
    const image = () => some(['game:1', 'game:2', 'game:3', BROKEN]);
    const acts: (() => Promise<unknown>)[] = [
      () => this.#edit(this.#template(image())),
      () => this.#edit(this.#template(image())),
      () => this.#edit(this.#template(image(), { map: some(['desert', 'ice']) })),
      () => this.#edit({ replicas: random.below(MAX_REPLICAS) }),
      () => this.#edit({ replicas: random.below(MAX_REPLICAS) }),
      () => this.#edit({ updateStrategy: { paused: random.chance(0.5) } }),
      () => this.#edit({ updateStrategy: { canary: null, ...this.#strategy() } }),
      () => this.#say(some(USER_COMMANDS)),
      () => this.#say(some(USER_COMMANDS)),
      () => this.#deletePod(),
      () => this.#killController(),
      () => this.#makeAnew(),
      () => this.#hitWorkflow(some(['workloadId', 'rolloutId'])),
    ];
    await some(acts)();
  }

  #edit(spec: object): Promise<void> {
    this.#note(JSON.stringify(spec));
    return this.#space.patch(NAME, { spec });
  }

  /** Refusals are an answer, too. */
  async #say(verb: string): Promise<void> {
    const { code, stdout, stderr } = await this.#scene.holdfast([
      verb,
      `${this.#isSet ? 'gsts' : 'gd'}/${NAME}`,
      '-n',
      this.#space.name,
    ]);
    this.#note(`${verb}: ${code} ${(stdout + stderr).trim()}`);
  }

  async #deletePod(): Promise<void> {
    const pod = this.#random.pick(await this.#space.pods());
    if (pod === undefined) return;
    this.#note(`delete ${pod.metadata.name}`);
    await this.#space.kubectl('delete', 'pod', pod.metadata.name, '--wait=false', '--ignore-not-found');
  }

  #killController(): Promise<void> {
    this.#note('kill -9 of the controller');
    return this.#scene.replaceController();
  }

  /** Another object under the name; its pods stay. */
  async #makeAnew(): Promise<void> {
    const { apiVersion, kind, metadata, spec } = await this.#space.workload(NAME);
    this.#note('delete --cascade=orphan, and create it again');
    await this.#space.kubectl('delete', kind.toLowerCase(), NAME, '--cascade=orphan');
    await this.#space.apply({ apiVersion, kind, metadata: { name: NAME, labels: metadata.labels }, spec });
  }

  /** As somebody does who thinks that this helps. */
  async #hitWorkflow(which: 'workloadId' | 'rolloutId'): Promise<void> {
    const id = this.#space[which](NAME);
    const verb = this.#random.pick([['terminate'], ['reset', '--type', 'FirstWorkflowTask']])!;
    const { code } = await this.#scene.temporal(['workflow', ...verb, '-w', id, '--reason', 'a bad day']);
    this.#note(`${verb[0]} ${id}: ${code}`);
  }

  #note(what: string): void {
    this.#did.push(`${new Date().toISOString()} ${what}`);
  }

  /** As long as a person looks at it before the next idea comes. */
  async #someTime(): Promise<void> {
    let looks = this.#random.below(MOST_LOOKS);
    await this.#space.eventually('a person has looked', () => {
      looks -= 1;
      return looks < 0;
    });
  }
}
