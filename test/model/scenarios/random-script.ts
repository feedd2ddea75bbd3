/**
 * What people do to a workload on a bad day, by chance: edits on top of edits, words to a rollout that is not over, pods and nodes
 * that go, hooks that fail. In the end they make up their minds, and then every pod must serve what was asked for last.
 */
import { INDEX_ON_ANNOTATION, INDEX_RANGE_ANNOTATION } from '../../../core/well-known-keys.ts';
import { Random } from '../random.ts';
import { DRAIN } from './fake-hooks.ts';
import {
  admitCreates,
  calm,
  edit,
  evict,
  findNode,
  kubectlDelete,
  listToDelete,
  loseNode,
  refuseCreates,
  retryGates,
  say,
  scale,
  strategy,
  template,
  wait,
} from './script.ts';
import { type Act, deployment, type Story, set } from './types.ts';

export const HOOKS = ['preDeleteUpdateStrategy', 'preInplaceUpdateStrategy', 'postInplaceUpdateStrategy'];
const TEMPLATES = ['r1', 'r2', 'r4', 'r5', 'r6', 'r7'];
export const VERBS = ['abort', 'retry', 'resume', 'skip', 'promote', 'pause'] as const;
export const TYPES = ['RollingUpdate', 'InplaceUpdate', 'InplaceUpdate', 'HotPatchUpdate'] as const;
export const MOST_REPLICAS = 6;
/** Room for each replica, and for what a surge adds. */
const INDEXES = { [INDEX_ON_ANNOTATION]: 'true', [INDEX_RANGE_ANNOTATION]: '{"podStartIndex":2,"podEndIndex":12}' };

/** Fields of the spec that most people leave alone. */
const orNothing = <T extends object>(random: Random, fields: T): Partial<T> => (random.chance(0.25) ? fields : {});

class Whims {
  readonly #random: Random;
  readonly #isSet: boolean;
  /** Whoever answers hooks has come to reason. */
  #isReasonable = false;

  constructor(seed: number) {
    this.#random = new Random(seed);
    this.#isSet = this.#random.chance(0.5);
  }

  story(name: string): Story {
    const random = this.#random;
    const whims = Array.from({ length: 2 + random.below(7) }, () => [this.#whim(), wait(1 + random.below(12))]);
    const given = {
      ...{ name, title: name, isUndisturbed: true as const, ...orNothing(random, { pods: 0 }) },
      gate: (run: number) => (this.#isReasonable || run % 3 !== 0 ? 'Successful' : 'Failed') as 'Successful' | 'Failed',
      play: [...whims.flat(), ...this.#reason()],
    };
    const spec = { replicas: random.below(MOST_REPLICAS), updateStrategy: this.#strategy(), ...this.#rarities() };
    if (!this.#isSet) return deployment({ ...given, annotations: random.chance(0.25) ? INDEXES : {}, spec });
    const podManagementPolicy = random.pick(['OrderedReady', 'Parallel'] as const)!;
    return set({ ...given, spec: { ...spec, podManagementPolicy, ...this.#ofSets() } });
  }

  #rarities(): object {
    const random = this.#random;
    const hooks = HOOKS.filter(() => random.chance(0.5)).map((hook) => [hook, DRAIN]);
    return {
      ...orNothing(random, Object.fromEntries(hooks)),
      ...orNothing(random, { minReadySeconds: 2 }),
      ...orNothing(random, { disableReadinessGate: true }),
      ...orNothing(random, { scaleStrategy: { createBatch: 1 + random.below(3) } }),
    };
  }

  #ofSets(): object {
    const volumeClaimTemplates = [{ metadata: { name: 'data' }, spec: {} }];
    return { ...orNothing(this.#random, { volumeClaimTemplates }), ...orNothing(this.#random, this.#reserved()) };
  }

  #reserved = () => ({ reserveOrders: [0, 1, 2, 3, 4].filter(() => this.#random.chance(0.4)) });

  #budgets() {
    const random = this.#random;
    const maxSurge = random.pick([0, 0, 1, 2, '25%'])!;
    const maxUnavailable = maxSurge !== 0 && random.chance(0.5) ? 0 : random.pick([1, 2, '50%'])!;
    return { maxSurge, maxUnavailable, partition: random.pick([0, 0, 0, 1, 2, 3, '50%'])! };
  }

  #canary(): object {
    const random = this.#random;
    const pause = random.chance(0.5) ? {} : { duration: 5 };
    return { canary: { steps: [{ partition: 1 + random.below(4) }, { pause }, { partition: random.below(2) }] } };
  }

  #strategy(): object {
    const random = this.#random;
    const budgets = this.#budgets();
    const policy = random.pick(['DisOrdered', 'OrderedReady', 'OrderedUpdated'] as const);
    return {
      type: random.pick(TYPES),
      ...(this.#isSet ? { rollingUpdate: budgets } : budgets),
      ...orNothing(random, this.#canary()),
      ...orNothing(random, { inPlaceUpdateStrategy: { policy, gracePeriodSeconds: random.below(5) } }),
    };
  }

  #edit(fields: object): Act {
    return edit(JSON.stringify(fields), () => fields);
  }

  #whim(): Act {
    const some = <T>(items: readonly T[]): T => this.#random.pick(items) as T;
    const any = (limit: number) => this.#random.below(limit);
    const paused = this.#random.chance(0.5);
    const whims: (() => Act)[] = [
      ...Array(4).fill(() => template(some([...TEMPLATES, 'r3', 'r3']))),
      ...Array(3).fill(() => scale(any(MOST_REPLICAS))),
      ...Array(3).fill(() => say(some(VERBS))),
      ...Array(2).fill(() => this.#edit({ updateStrategy: this.#strategy() })),
      () => strategy(`paused ${paused}`, { paused }),
      () => strategy('OnDelete', { type: 'OnDelete' }),
      () => (this.#isSet ? this.#edit(this.#reserved()) : listToDelete(any(4))),
      () => retryGates,
      () => kubectlDelete(any(4)),
      () => evict(any(4)),
      () => some([loseNode('n2'), findNode('n2')]),
      () => some([refuseCreates, admitCreates]),
    ];
    return some(whims)();
  }

  /** Everything outside is mended, and one more edit says what is wanted: all pods, without steps or partition. */
  #reason(): Act[] {
    const random = this.#random;
    const mended = () => {
      this.#isReasonable = true;
    };
    const updateStrategy = {
      type: random.pick(TYPES),
      ...(this.#isSet ? { rollingUpdate: { maxUnavailable: 1 } } : {}),
    };
    return [
      ...[findNode('n2'), admitCreates, { text: 'hooks answer well', by: 'world' as const, act: mended }, wait(5)],
      this.#edit({ replicas: 1 + random.below(MOST_REPLICAS - 1), updateStrategy, scaleStrategy: {} }),
      ...[template(random.pick(TEMPLATES)!), retryGates, wait(5), say('retry'), wait(2), say('resume')],
      { text: 'every pod serves what is asked for', until: (actor) => actor.isDone },
      calm,
    ];
  }
}

/** The same seed is the same day. */
export const badDay = (seed: number): Story => new Whims(seed).story(`bad day ${seed}`);
