/**
 * Generates random scenarios with overlapping edits, rollout commands, pod and node loss, and hook failures. Each ends
 * with a final edit that all pods must converge to.
 */
import { listHolds } from '../../../core/pods/held-ordinals.ts';
import { INDEX_ON_ANNOTATION, INDEX_RANGE_ANNOTATION } from '../../../core/well-known-keys.ts';
import { Random } from '../random.ts';
import { DRAIN } from './fake-hooks.ts';
import {
  admitCreates,
  edit,
  evict,
  failNode,
  hold,
  kubectlDelete,
  listToDelete,
  recoverNode,
  rejectCreates,
  retryHooks,
  scale,
  sendCommand,
  steadyState,
  strategy,
  template,
  wait,
} from './script.ts';
import { deployment, type Scenario, type ScriptStep, statefulSet } from './types.ts';
import type { ScenarioWorkload } from './workload.ts';

export const HOOKS = ['preDeleteUpdateStrategy', 'preInplaceUpdateStrategy', 'postInplaceUpdateStrategy'];
const TEMPLATES = ['r1', 'r2', 'r4', 'r5', 'r6', 'r7'];
export const USER_COMMANDS = ['abort', 'retry', 'resume', 'skip', 'promote', 'pause'] as const;
export const TYPES = ['RollingUpdate', 'InplaceUpdate', 'InplaceUpdate', 'HotPatchUpdate'] as const;
export const MAX_REPLICAS = 6;
/** The range covers all replicas plus surge. */
const INDEXES = { [INDEX_ON_ANNOTATION]: 'true', [INDEX_RANGE_ANNOTATION]: '{"podStartIndex":2,"podEndIndex":12}' };

/** Includes rarely used fields a quarter of the time. */
const sometimes = <T extends object>(random: Random, fields: T): Partial<T> => (random.chance(0.25) ? fields : {});

/** r3 never becomes ready, and a pod that is held at it takes up the budget. */
const releaseBroken: ScriptStep = {
  text: 'release the ordinals that are held at r3',
  by: 'user',
  act: (workload) => {
    const holds = listHolds(workload.object, [...workload.api.pods.values()]);
    const kept = holds.filter(({ revision = 'r3' }) => revision !== 'r3').map(({ ordinal }) => ordinal);
    workload.editSpec(({ updateStrategy }) => ({ updateStrategy: { ...updateStrategy, heldOrdinals: kept } }));
  },
};

class ScenarioGenerator {
  readonly #random: Random;
  readonly #isStatefulSet: boolean;
  /** Draws named and held ordinals. */
  readonly #hasZones: boolean;
  #hooksAlwaysSucceed = false;

  constructor(seed: number, hasZones: boolean) {
    this.#random = new Random(seed);
    this.#isStatefulSet = this.#random.chance(0.5) || hasZones;
    this.#hasZones = hasZones;
  }

  generate(name: string): Scenario {
    const random = this.#random;
    const actions = Array.from({ length: (this.#hasZones ? 6 : 2) + random.below(7) }, () => [
      this.#randomAction(),
      wait(1 + random.below(12)),
    ]);
    const common = {
      ...{ name, title: name, isUndisturbed: true as const, ...sometimes(random, { pods: 0 }) },
      lifecycleHook: (run: number) =>
        (this.#hooksAlwaysSucceed || run % 3 !== 0 ? 'Successful' : 'Failed') as 'Successful' | 'Failed',
      script: [
        ...(this.#hasZones && random.chance(0.5) ? this.#release() : []),
        ...actions.flat(),
        ...this.#finalSteps(),
      ],
    };
    const spec = { replicas: random.below(MAX_REPLICAS), updateStrategy: this.#strategy(), ...this.#optionalFields() };
    if (!this.#isStatefulSet) return deployment({ ...common, annotations: random.chance(0.25) ? INDEXES : {}, spec });
    const podManagementPolicy = random.pick(['OrderedReady', 'Parallel'] as const)!;
    return statefulSet({ ...common, spec: { ...spec, podManagementPolicy, ...this.#statefulSetFields() } });
  }

  /** Ordinals sit out a rollout, and most of them are then released. */
  #release(): ScriptStep[] {
    const rollout = [template(this.#random.pick(TEMPLATES.slice(1))!), wait(3), sendCommand('promote'), wait(40)];
    return [
      hold(...this.#ordinals(0.5)),
      wait(3),
      ...rollout,
      hold(...this.#ordinals(0.1)),
      wait(1 + this.#random.below(6)),
    ];
  }

  #optionalFields(): object {
    const random = this.#random;
    const hooks = HOOKS.filter(() => random.chance(0.5)).map((hook) => [hook, DRAIN]);
    return {
      ...sometimes(random, Object.fromEntries(hooks)),
      ...sometimes(random, { minReadySeconds: 2 }),
      ...sometimes(random, { disableReadinessGate: true }),
      ...sometimes(random, { scaleStrategy: { createBatch: 1 + random.below(3) } }),
    };
  }

  #statefulSetFields(): object {
    const volumeClaimTemplates = [{ metadata: { name: 'data' }, spec: {} }];
    return { ...sometimes(this.#random, { volumeClaimTemplates }), ...sometimes(this.#random, this.#reserved()) };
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
    const first = random.pick([{ partition: 1 + random.below(4) }, { canaryReplicas: random.pick([1, 1, 2, '30%']) }]);
    const last = random.chance(0.7) ? { partition: random.below(2) } : { canaryReplicas: 3 };
    if (!this.#hasZones) return { canary: { steps: [first, { pause }, last] } };
    const named = () => ({ ordinals: [random.below(4), ...this.#ordinals(0.15)], pause });
    return {
      canary: {
        steps: random.pick([
          [named(), last],
          [named(), named(), first],
          [first, named()],
          [first, { pause }],
        ]),
      },
    };
  }

  #ordinals = (chance: number) => [0, 1, 2, 3, 4, 5].filter(() => this.#random.chance(chance));

  #strategy(): object {
    const random = this.#random;
    const budgets = this.#budgets();
    const policy = random.pick(['DisOrdered', 'OrderedReady', 'OrderedUpdated'] as const);
    return {
      type: random.pick(TYPES),
      ...(this.#isStatefulSet ? { rollingUpdate: budgets } : budgets),
      ...(this.#hasZones && random.chance(0.7) ? this.#canary() : sometimes(random, this.#canary())),
      ...sometimes(random, { inPlaceUpdateStrategy: { policy, gracePeriodSeconds: random.below(5) } }),
    };
  }

  #edit(fields: object): ScriptStep {
    // Only `hold` changes the held ordinals.
    return edit(JSON.stringify(fields), ({ updateStrategy = {} }) =>
      'updateStrategy' in fields && 'heldOrdinals' in updateStrategy
        ? {
            ...fields,
            updateStrategy: { ...(fields.updateStrategy as object), heldOrdinals: updateStrategy.heldOrdinals },
          }
        : fields,
    );
  }

  #randomAction(): ScriptStep {
    const pick = <T>(items: readonly T[]): T => this.#random.pick(items) as T;
    const below = (limit: number) => this.#random.below(limit);
    const paused = this.#random.chance(0.5);
    const actions: (() => ScriptStep)[] = [
      ...Array(4).fill(() => template(pick([...TEMPLATES, 'r3', 'r3']))),
      ...Array(3).fill(() => scale(below(MAX_REPLICAS))),
      ...Array(3).fill(() => sendCommand(pick(USER_COMMANDS))),
      ...Array(2).fill(() => this.#edit({ updateStrategy: this.#strategy() })),
      () => strategy(`paused ${paused}`, { paused }),
      () => strategy('OnDelete', { type: 'OnDelete' }),
      () => (this.#isStatefulSet ? this.#edit(this.#reserved()) : listToDelete(below(4))),
      () => retryHooks,
      () => kubectlDelete(below(4)),
      () => evict(below(4)),
      () => pick([failNode('n2'), recoverNode('n2')]),
      () => pick([rejectCreates, admitCreates]),
    ];
    const zoneActions = [
      () => hold(...this.#ordinals(0.3)),
      () => template(pick(TEMPLATES)),
      () => kubectlDelete(below(MAX_REPLICAS)),
      () => sendCommand('abort'),
    ];
    return pick(this.#hasZones && this.#random.chance(0.5) ? zoneActions : actions)();
  }

  /** Clears all injected failures, then requests a full rollout without steps or a partition. */
  #finalSteps(): ScriptStep[] {
    const random = this.#random;
    const fixHooks = () => {
      this.#hooksAlwaysSucceed = true;
    };
    const updateStrategy = {
      type: random.pick(TYPES),
      ...(this.#isStatefulSet ? { rollingUpdate: { maxUnavailable: 1 } } : {}),
    };
    return [
      ...[
        recoverNode('n2'),
        admitCreates,
        { text: 'hooks stop failing', by: 'cluster' as const, act: fixHooks },
        wait(5),
      ],
      ...(this.#hasZones ? [releaseBroken] : []),
      this.#edit({ replicas: 1 + random.below(MAX_REPLICAS - 1), updateStrategy, scaleStrategy: {} }),
      ...[template(random.pick(TEMPLATES)!), retryHooks, wait(5), sendCommand('retry'), wait(2), sendCommand('resume')],
      { text: 'all pods ready at the final revision', until: (workload) => workload.isDone },
      steadyState,
      ...(this.#hasZones
        ? [hold(), { text: 'the released pods are updated', until: (workload: ScenarioWorkload) => workload.isDone }]
        : []),
    ];
  }
}

export const randomScenario = (seed: number, { hasZones = false } = {}): Scenario =>
  new ScenarioGenerator(seed, hasZones).generate(`random scenario ${seed}`);
