/** The product's planner and writes, wired to the world. Each step also runs its leader, hooks and removals. */

import { isDeepStrictEqual } from 'node:util';
import { trackSyncTimes } from '../../../activities/config-maps/sync-times.ts';
import { type EndedPods, rememberEndedPods } from '../../../activities/pods/ended-pods.ts';
import { type MoveContext, tryPerform } from '../../../activities/pods/perform-move.ts';
import type { MoveRequest } from '../../../activities/pods/types.ts';
import { recordWorlds } from '../../../activities/pods/world-record.ts';
import { listControlled } from '../../../activities/ports.ts';
import { planByKind } from '../../../activities/workload/kinds.ts';
import { isRemovalRun } from '../../../core/admission/removal-run.ts';
import { buildCopy, snapshotName } from '../../../core/config-maps/copies.ts';
import { isTerminal } from '../../../core/hooks/phases.ts';
import { listReadyReaders, type ReadyReader } from '../../../core/pods/in-place/gate-need.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { toNewerWorlds } from '../../../core/pods/world-record.ts';
import { newControllerRevision } from '../../../core/revisions/revisions.ts';
import type { Allowance } from '../../../core/rollout/types.ts';
import { decideProxyLag } from '../../../core/services/proxy-lag.ts';
import { controllerReferenceTo, isControlledBy } from '../../../core/util/ownership.ts';
import { CORDON_TAINT, POD_UID_LABEL } from '../../../core/well-known-keys.ts';
import { isUnsafeWhenStale } from '../../../core/workload/plan/disruption.ts';
import type { Saves } from '../../../core/workload/plan/failed-starts/types.ts';
import type { HookCommandState, Plan, PlanInput } from '../../../core/workload/plan/types.ts';
import { LEASE_NAME, WITHOUT_TEMPORAL_ANNOTATION } from '../../../crds/api.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { ControllerRevision, Node, Pod } from '../../../crds/kubernetes.ts';
import { measureContent } from '../../../kubernetes/config-maps.ts';
import type { AdmissionResponse } from '../../../workers/admission/plugin.ts';
import { iso, planInput } from '../../support/fixtures/pods.ts';
import { Acts } from './acts.ts';
import { AutomaticAbort } from './automatic-abort.ts';
import { Connection, WORKLOAD_PODS } from './connection.ts';
import { advanceRun } from './hooks.ts';
import { Leader } from './leader.ts';
import { buildRevisions, buildWorkload, HOOK_TEMPLATES, pathOf, SETTINGS } from './manifests.ts';
import { createPorts, type ModelPorts } from './ports.ts';
import { Pulls } from './pulls.ts';
import { Removals } from './removals.ts';
import { Surroundings } from './surroundings.ts';
import { LOST_NODE } from './volumes.ts';
import type { World } from './world.ts';
import { WriteProtocol } from './write-protocol.ts';

const DEFERRED = { result: 'moved' } as const;

export class Holdfast {
  revisions;
  readonly commands: Required<Pick<HookCommandState, 'pods'>> = { pods: {} };
  workload!: GameWorkload;
  target = 'r1';
  partition = 0;
  isPaused = false;
  plan?: Plan;
  onWave = (_input: PlanInput, _plan: Plan): void => {};
  /** The resourceVersion of the last write of a move to a pod. */
  #lastWrite = 0;
  readonly #world: World;
  readonly #ports: ModelPorts;
  readonly acts: Acts;
  readonly leader: Leader;
  readonly pulls: Pulls;
  readonly removals: Removals;
  readonly connection: Connection;
  readonly surroundings: Surroundings;
  #protocol: WriteProtocol;
  #isAborted = false;
  #automaticAbort?: AutomaticAbort;
  #input?: PlanInput;
  #target?: HookCommandState['target'];
  #endedPods?: EndedPods;
  #wasOutage = false;
  /** What the workflow remembers about the servers that its rollout has stopped. */
  #saves?: Saves;
  readonly #findUnreadySinceMs: (pod: Pod) => number;

  constructor(world: World) {
    const { api, draw } = world;
    this.#world = world;
    this.connection = new Connection(world, draw.volume && WORKLOAD_PODS);
    this.surroundings = new Surroundings(api, this.connection);
    this.#protocol = new WriteProtocol(api, this.connection);
    this.#findUnreadySinceMs = trackSyncTimes(this.connection.pods.store, () => api.nowMs);
    this.revisions = buildRevisions(draw);
    this.#create(buildWorkload(draw));
    api.update({ kind: 'Namespace', metadata: { name: 'default' } });
    for (const each of Object.values(HOOK_TEMPLATES)) api.update(each, { metadata: { namespace: 'default' } });
    this.acts = new Acts(world);
    this.pulls = new Pulls(world, this, world.pullRandom);
    this.#ports = createPorts(world, this);
    this.leader = new Leader(world, this, this.#ports);
    this.removals = new Removals(world, this, this.#ports);
  }

  /** The revision that pods are updated to. */
  get wanted(): string {
    return this.isAborted ? this.#world.stable : this.target;
  }

  get isAborted(): boolean {
    return this.#isAborted || this.#automaticAbort?.allowance.revision === this.#world.stable;
  }

  /** A person's abort or retry. */
  set isAborted(isAborted: boolean) {
    [this.#isAborted, this.#automaticAbort] = [isAborted, undefined];
  }

  /** A hook has ended the rollout, which either returns or pauses, and no person has answered. */
  get isAbortAutomatic(): boolean {
    return this.#automaticAbort !== undefined;
  }

  get allowance(): Allowance {
    return (
      this.#automaticAbort?.allowance ?? { revision: this.wanted, partition: this.partition, paused: this.isPaused }
    );
  }

  /** A background hook with `onFailure: abort` has failed. */
  abortAutomatically(): void {
    const input = this.#input;
    const isRolling = input?.allowance?.revision === this.target && this.target !== this.#world.stable;
    if (isRolling && !input.isAbortAutomatic && !this.isAborted) this.#automaticAbort ??= new AutomaticAbort(input);
  }

  /** A person deletes the workload, and applies its last template again. The caller deals with its pods. */
  recreate({ renames = false, orphans = false } = {}): void {
    const { api, draw } = this.#world;
    const old = this.workload;
    const name = renames ? `lobby${api.version}` : old.metadata.name;
    const manifest = buildWorkload(draw, name);
    api.objects.delete(old.metadata.name);
    this.revisions = buildRevisions(draw, name);
    this.#create({ ...manifest, metadata: { ...manifest.metadata, uid: `uid-${name}-${api.version}` } });
    const owned = [...api.list('ControllerRevision'), ...api.list('HookRun')];
    for (const each of owned.filter((object) => isControlledBy(object, old.metadata))) {
      const ownerReferences = [controllerReferenceTo(this.workload)];
      if (orphans) api.update({ ...each, metadata: { ...each.metadata, ownerReferences } });
      else api.objects.delete(each.metadata.name);
    }
    Object.assign(this, { isAborted: false, isPaused: false, partition: 0, plan: undefined });
    this.#input = undefined;
    [this.#world.stable, this.#saves, this.commands.pods] = [this.target, undefined, {}];
    this.#protocol = new WriteProtocol(api, this.connection);
    this.#recordTarget();
  }

  #create(manifest: GameWorkload): void {
    const { api, draw } = this.#world;
    this.workload = api.update(manifest, draw.volume && { metadata: { creationTimestamp: iso(api.nowMs) } });
    for (const source of SETTINGS)
      api.update(buildCopy('snapshot', snapshotName(measureContent(source).hash), source, this.workload));
  }

  async step(): Promise<void> {
    const world = this.#world;
    this.acts.acting = undefined;
    this.connection.advance();
    const conditions = [{ type: 'Ready', status: world.has('kubeletOutage') ? 'Unknown' : 'True' }];
    const node = { kind: 'Node', metadata: { name: 'node-1', uid: 'node-1' }, status: { conditions } } as Node;
    // The planner sees the cordon only while it matters, or no pod could be replaced.
    const cordon = { key: CORDON_TAINT, effect: 'NoSchedule', timeAdded: iso(world.cordonedAtMs) };
    const specs = {
      drain: { unschedulable: true, taints: [cordon] },
      taint: { taints: [{ key: 'a', effect: 'NoExecute' }] },
    };
    world.api.update(node, { spec: specs[world.draw.removal as keyof typeof specs] ?? {} });
    const [isDown, isOutage] = [world.has('controllerOutage'), world.has('temporalOutage')];
    world.api.update({
      kind: 'Lease',
      metadata: { name: LEASE_NAME, annotations: { [WITHOUT_TEMPORAL_ANNOTATION]: String(isOutage) } },
    });
    world.records?.step(isDown ? undefined : { stores: this.#ports.stores as never, playersOf: this.leader.playersOf });
    if (isDown) {
      this.#endedPods?.stop();
      this.#endedPods = undefined;
      this.leader.stop();
      return;
    }
    if (world.draw.volume)
      this.#endedPods ??= rememberEndedPods(
        this.connection.pods.store,
        this.#world.api.nowMs,
        () => this.workload.status?.updateRevision,
      );
    await this.leader.step(node);
    this.pulls.step();
    for (const run of world.api.list<HookRun>('HookRun')) {
      const pod = world.api.pods.find(({ metadata }) => metadata.uid === run.metadata.labels?.[POD_UID_LABEL]);
      if (pod === undefined) world.api.objects.delete(run.metadata.name);
      else if (!isTerminal(run.status?.phase) && (!isOutage || isRemovalRun(run)))
        await advanceRun(world, run, pod, this.workload, this.#ports);
    }
    await this.removals.finish();
    if (!isTerminating(this.workload)) await this.#applyWave(isOutage);
  }

  evict(pod: Pod, user?: string): Promise<AdmissionResponse> {
    return this.removals.evict(pod, user);
  }

  /** With worlds or pulls, the template is the target's, and its revision is the newest. */
  #recordTarget(): void {
    const { api, draw, stable } = this.#world;
    const conditions = [{ type: 'Progressing', reason: this.isAborted ? 'RolloutAborted' : 'RolloutInProgress' }];
    const status = { currentRevision: stable, updateRevision: this.target, conditions, fleet: this.plan?.counts.fleet };
    const spec = this.workload.spec.players ? { players: { path: pathOf(draw, this.target) } } : {};
    const isEdited = draw.volume ?? draw.pulls;
    const { template } = isEdited ? this.revisions.find(({ name }) => name === this.target)! : this.workload.spec;
    const edited = { ...this.workload, spec: { ...this.workload.spec, template } } as GameWorkload;
    this.workload = api.update(edited, { spec, status });
    const recorded = api.objects.get(this.target) as ControllerRevision | undefined;
    const newest = Math.max(0, ...api.list<ControllerRevision>('ControllerRevision').map(({ revision }) => revision));
    if (recorded === undefined) api.update(newControllerRevision(this.workload, newest + 1, this.target));
    else if (isEdited && recorded.revision < newest) api.update(recorded, { revision: newest + 1 });
  }

  async #read(isCached: boolean): Promise<Partial<PlanInput> & Pick<PlanInput, 'pods' | 'hookRuns'>> {
    const { api, draw } = this.#world;
    const { pods, hookRuns } = this.connection;
    if (draw.volume) return await this.surroundings.read(this.workload, isCached);
    if (isCached) return { pods: pods.store.list(), hookRuns: hookRuns.store.list() };
    return { pods: api.pods, hookRuns: api.list<HookRun>('HookRun') };
  }

  async #applyWave(isOutage: boolean): Promise<void> {
    const { api, draw, stable } = this.#world;
    if (!(draw.volume && isOutage)) this.#recordTarget();
    // The outage mode and the workflow know nothing of each other's writes.
    if (draw.volume && isOutage !== this.#wasOutage) this.#protocol = new WriteProtocol(api, this.connection);
    this.#wasOutage = isOutage;
    const observed = await this.#protocol.observe((isCached) => this.#read(isCached));
    if (observed === undefined) return;
    const leavingTaints = this.workload.spec.players?.leaveServices
      ? [{ key: 'cordon', effect: 'NoSchedule' }]
      : undefined;
    const { allowance } = this;
    if (!isOutage && this.#target?.revision !== allowance.revision)
      this.#target = { revision: allowance.revision, sinceMs: api.nowMs };
    const own = planInput({
      workload: this.workload as GameDeployment,
      revisions: this.revisions,
      updateRevision: this.target,
      stableRevision: stable,
      allowance: draw.volume && isOutage ? null : allowance,
      ...(draw.pulls && { controllerRevisions: api.list<ControllerRevision>('ControllerRevision') }),
      ...observed,
      nodes: {
        'node-1': { ready: !this.#world.has('kubeletOutage'), leavingTaints, imageKeys: this.pulls.imageKeys },
        ...(api.objects.has(LOST_NODE) && { [LOST_NODE]: { ready: false } }),
      },
      hookRuns: observed.hookRuns.filter((run) => !isRemovalRun(run)),
      listRemovalRuns: (pod) => listControlled(this.connection.hookRuns.store, pod).filter(isRemovalRun),
      hookTemplates: HOOK_TEMPLATES,
      listReadyReaders: () => this.#listReadyReaders(),
      findDeparture: this.#world.proxy.endpoints.findDeparture,
      proxyLagMs: decideProxyLag(this.#world.proxy.nodes).ms,
      findUnreadySinceMs: this.#findUnreadySinceMs,
      seesEndsSinceMs: this.#endedPods?.sinceMs,
      listEndedPods: () => this.#endedPods?.list('default') ?? [],
      ...(this.isAbortAutomatic && !isOutage && { isAbortAutomatic: true }),
      gates: draw.volume ? { ...this.commands, target: this.#target } : this.commands,
      seed: String(api.nowMs),
      ...(isOutage
        ? { isOutage }
        : this.#saves && { startFailures: { streaks: [], nodes: [], ports: [], saves: this.#saves } }),
    });
    const input = draw.volume ? await this.surroundings.withOtherPods(own) : own;
    this.#world.staleInPlan = this.#listStale(observed.pods);
    this.plan = planByKind(input);
    if (!isOutage) this.#saves = this.plan.startFailures?.saves;
    if (draw.volume && !isDeepStrictEqual(input.allowance, this.#input?.allowance))
      this.#world.log(`the allowance is ${JSON.stringify(input.allowance)}, for ${this.target} over ${stable}`);
    this.#input = input;
    if (draw.volume && !isOutage) this.#report(input, this.plan);
    this.pulls.storeRequest(this.plan);
    this.onWave(input, this.plan);
    this.connection.setInWave(true);
    await this.#send(this.plan, input);
    this.connection.setInWave(false);
    if (input.isAbortAutomatic && this.#world.volumes.random.chance(0.5)) this.#automaticAbort?.follow(input);
    if (!this.plan.reached || allowance.partition !== 0 || allowance.paused || input.allowance === null) return;
    this.#world.stable = allowance.revision;
    this.workload = api.update(this.workload, { status: { currentRevision: allowance.revision } });
  }

  /** The part of the status that the outage mode and later plans read. A busy workflow skips some status writes. */
  #report(input: PlanInput, { counts, resolved, worlds }: Plan): void {
    const { api, volumes } = this.#world;
    if (volumes.random.chance(0.3)) return;
    const reason = this.isAbortAutomatic ? 'PausedForWorlds' : 'PausedByUser';
    const status = {
      ...this.workload.status,
      newerWorlds: toNewerWorlds(worlds.record),
      updatedReplicas: counts.updated,
      updateStrategy: { partition: resolved.partition },
      pauseConditions: input.allowance?.paused ? [{ reason }] : [],
    };
    this.workload = api.update({ ...this.workload, status } as GameWorkload);
  }

  async #send(plan: Plan, input: PlanInput): Promise<void> {
    const { fence, results, end } = this.#protocol.beginWave(plan, input);
    // A wave takes its HookRuns from the cache, even after a consistent read.
    const hookRuns = this.connection.hookRuns.store
      .in('default')
      .list()
      .filter((run) => !isRemovalRun(run));
    const context = {
      ports: this.#ports,
      namespace: 'default',
      tools: { ...this.#ports, fence },
      observed: { workload: this.workload, input: { ...input, hookRuns } },
      results,
      copyIds: new Map(),
      canAdopt: async () => true,
    } as unknown as MoveContext;
    const { kind, metadata } = this.workload;
    const request = { key: { kind, namespace: 'default', name: metadata.name }, uid: metadata.uid } as MoveRequest;
    const unrecorded = await recordWorlds(context.ports, request, plan.moves, results);
    if (plan.moves.some(({ world }) => world !== undefined))
      this.workload = this.#world.api.objects.get(metadata.name) as GameWorkload;
    for (const move of unrecorded) results.add(move, { result: 'moved', isUnsent: true });
    for (const move of plan.moves.filter((each) => !unrecorded.includes(each))) {
      this.acts.begin(move);
      const before = this.connection.pods.latestVersion;
      const isDeferred = isUnsafeWhenStale(move) && fence.isPlanStale();
      const { item, outcome } = isDeferred ? { item: move, outcome: DEFERRED } : await tryPerform(move, context);
      results.add(item, outcome);
      const { latestVersion } = this.connection.pods;
      if (outcome.result !== 'moved' && latestVersion !== before) this.#lastWrite = latestVersion;
      this.#world.log(`${move.act} ${move.pod}, because ${move.reason}: ${outcome.result}`);
    }
    this.acts.begin(undefined);
    end();
  }

  /** Empty if the plan lacks a write of an earlier wave, which nothing excuses. */
  #listStale(observed: Pod[]): string[] {
    if (this.connection.pods.store.highestResourceVersion < this.#lastWrite) return [];
    const { api } = this.#world;
    const isOwn = (pod: Pod) => isControlledBy(pod, this.workload.metadata) && pod.metadata.labels?.app !== undefined;
    const pods = api.allPods.filter((pod) => api.isServer(pod) || isOwn(pod));
    const isIn = (list: Pod[], { metadata }: Pod) =>
      list.some((each) => each.metadata.resourceVersion === metadata.resourceVersion);
    return [...observed, ...pods]
      .filter((pod) => !isIn(observed, pod) || !isIn(pods, pod))
      .map((pod) => pod.metadata.name);
  }

  #listReadyReaders(): ReadyReader[] | undefined {
    const { draw, hasReader } = this.#world;
    if (draw.readers === 'unknown') return undefined;
    const [metadata, matchLabels] = [{ name: 'lobby' }, { app: hasReader ? this.workload.metadata.name : 'other' }];
    return draw.readers === 'budget'
      ? listReadyReaders([], [{ kind: 'PodDisruptionBudget', metadata, spec: { selector: { matchLabels } } }])
      : listReadyReaders([{ metadata, spec: { selector: matchLabels } }], []);
  }
}
