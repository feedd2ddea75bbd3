/** One seeded history of releases, reverts, commands, edits, matches and faults, and the promises that it must keep. */
import { isClaimed, isFree } from '../../../core/claims/claim.ts';
import { findCrash } from '../../../core/pods/crash.ts';
import { PodHistory } from '../../../core/pods/history.ts';
import { currentStep, type RolloutState } from '../../../core/rollout/state.ts';
import type { RolloutCommand } from '../../../core/rollout/types.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { Random } from '../random.ts';
import { ModelDeployment } from './deployment.ts';
import { type Draw, drawSteps, drawVersion, drawWorkload, imageOf, type Version } from './draw.ts';
import { ModelGameWorkload } from './game-workload.ts';
import { Nodes } from './nodes.ts';

const SECONDS = 250;
const COMMANDS: RolloutCommand[] = ['resume', 'resume', 'resume', 'retry', 'skip', 'promote', 'abort'];

export class Run {
  readonly violations = new Set<string>();
  /** What has happened, for the test that the draws reach every case. */
  readonly seen = new Set<string>();
  readonly log: string[] = [];
  readonly draw: Draw;
  readonly #random: Random;
  readonly #nodes: Nodes;
  readonly #workload: ModelGameWorkload | ModelDeployment;
  #template!: Version;
  /** The versions that passed their steps and reached every pod, without those that a rollback has left. */
  #shipped: Version[] = [];
  /** A user has sent `skip` or `promote` since the version last came with steps. */
  readonly #waved = new Set<Version>();
  /** What a rollback has left, and how many pods still have it. Only a user may raise that number. */
  readonly #left = new Map<Version, number>();
  /** The last rollout to an earlier template. */
  #outdatedNumber = 0;
  /** The rollout that the following fields are about. */
  #attempt: RolloutState | undefined;
  #hasCrashed = false;
  #isRollback = false;
  #wasInSteps = false;
  /** Whether a pod has had the template since its rollout began. */
  #hasRun = false;
  /** Since when `replicas` has been 0. */
  #emptySinceMs: number | undefined;

  constructor(seed: number) {
    this.#random = new Random(seed);
    this.draw = drawWorkload(this.#random);
    this.#nodes = new Nodes(this.draw.stopSeconds);
    this.#workload = new (this.draw.kind === 'Deployment' ? ModelDeployment : ModelGameWorkload)(
      this.draw,
      this.#nodes,
    );
    // Half of the histories begin with a version in production whose errors a fix must not be blamed for.
    const first: Version = { number: 1, quality: this.#random.pick(['good', 'bad'] as const)!, afterSeconds: 0 };
    this.#shipped = [first];
    this.#waved.add(first);
    this.#apply(first);
    for (let second = 0; second < 8; second += 1) this.#tick();
    this.#nodes.onCrash = (pod, version) => this.#onCrash(pod, version);
    this.#nodes.onGiven = (version) => this.#onGiven(version);
    this.#workload.rollouts.onViolation = (violation) => this.#demand(false, violation);
  }

  get #rollout() {
    return this.#workload.rollouts.current;
  }

  play(): this {
    for (let second = 0; second < SECONDS; second += 1) {
      if (this.#random.chance(0.08)) this.#act();
      else if (this.#random.chance(this.#emptySinceMs ? 0.08 : 0.025)) this.#disturb();
      this.#tick();
    }
    this.#converge();
    return this;
  }

  #note(text: string): void {
    const pods = this.#nodes.active.map((pod) => this.#nodes.versionOf(pod).number).join('');
    this.log.push(`${(this.#nodes.nowMs / 1000) % 10_000} [${pods}] ${text}`);
  }

  #demand(holds: boolean, violation: string): void {
    if (holds || this.violations.has(violation)) return;
    this.violations.add(violation);
    this.#note(`VIOLATION: ${violation}`);
  }

  #tick(): void {
    const before = this.#rollout?.state.view.message;
    this.#nodes.tick();
    this.#allocate();
    this.#workload.rollouts.tick();
    this.#judge();
    this.#workload.tick();
    this.#judge();
    const isUnchecked =
      !this.#shipped.includes(this.#template) && (this.#rollout?.state.number ?? 0) <= this.#outdatedNumber;
    this.#demand(!isUnchecked || this.#countPods(this.#template) === 0, 'a version gets a pod without a rollout');
    for (const [version, count] of this.#left) {
      this.#demand(this.#countPods(version) <= count, 'a rollback is undone');
      this.#left.set(version, this.#countPods(version));
    }
    if (this.#rollout?.state.view.message !== before) this.#note(this.#rollout!.state.view.summary!);
  }

  #act(): void {
    const random = this.#random;
    const { closed, active } = this.#nodes;
    const act = random.pick(['release', 'revert', 'again', 'command', 'command', 'command', 'close', 'drain'] as const);
    const [pod, version] = [random.pick(active), random.pick([...this.#nodes.versions.values()])!];
    if (act === 'release') this.#apply(drawVersion(random, this.#nodes.versions.size + 1));
    else if (act === 'revert' && random.chance(0.6)) this.#revert();
    else if (act === 'again' && this.#left.has(version)) this.#apply(version);
    else if (act === 'command') this.#send(random.pick(COMMANDS)!);
    else if (act === 'close' && pod && closed.size === 0) closed.add(pod.metadata.name);
    else if (act === 'close') closed.clear();
    else if (act === 'drain' && pod && this.draw.hasCrashSignals) this.#nodes.delete(pod);
  }

  #allocate(): void {
    const { matchSeconds } = this.draw;
    if (matchSeconds === undefined) return;
    const share = 1 / Math.max(2, matchSeconds / 2);
    for (const pod of this.#nodes.active)
      if (isFree(pod) && this.#random.chance(share)) this.#nodes.claim(pod, matchSeconds);
  }

  #disturb(): void {
    const isOpen = this.#rollout !== undefined && !this.#rollout.state.closed;
    const act = this.#random.pick(['scale', 'scale', 'edit', 'lose rollout', 'lose workflows', 'restart'] as const)!;
    if (act === 'scale' && this.draw.hasCrashSignals) this.#scale(this.#emptySinceMs ? this.draw.replicas : 0);
    else if (act === 'edit') this.#workload.editSteps(drawSteps(this.#random, this.draw.check));
    else if (act === 'lose rollout' && isOpen) this.#workload.loseRollout();
    else if (act === 'lose workflows') this.#workload.loseWorkflows();
    else if (act === 'restart') this.#nodes.watched = { history: new PodHistory(), sinceMs: this.#nodes.nowMs };
    else return;
    this.#note(act);
    if (isOpen) this.seen.add(act);
    // The next act must find the result.
    for (let second = 0; second < 3; second += 1) this.#tick();
  }

  #scale(replicas: number): void {
    this.#emptySinceMs = replicas === 0 ? this.#nodes.nowMs : undefined;
    this.#workload.scale(replicas);
  }

  #apply(version: Version): void {
    if (version === this.#template) return;
    this.#note(`apply ${JSON.stringify(version)}`);
    if (!this.#shipped.includes(version)) this.#waved.delete(version);
    if (this.#left.delete(version)) this.seen.add('comes again');
    if (this.#hasShipped() && version !== this.#shipped.at(-1)) this.#ship('shipped with an unready pod');
    [this.#isRollback, this.#wasInSteps] = [false, false];
    this.#outdatedNumber = this.#rollout?.state.number ?? 0;
    if (this.#emptySinceMs) this.seen.add('applied at zero');
    this.#nodes.versions.set(imageOf(version), version);
    this.#template = version;
    this.#workload.apply(version);
    // An abort in the next second would come before the edit, and the previous version would not have shipped.
    this.#workload.tick();
    // The next act must not find the previous template's rollout.
    for (let second = 0; second < 3; second += 1) this.#tick();
  }

  #revert(): void {
    const left = this.#template;
    const target = this.#shipped.findLast((version) => version !== left);
    if (target === undefined || this.#left.has(target)) return;
    this.seen.add(left === this.#shipped.at(-1) ? 'rollback' : 'revert');
    this.#note('revert');
    const shipped = this.#shipped.filter((version) => version !== left);
    this.#apply(target);
    this.#shipped = shipped;
    this.#isRollback = true;
    this.#left.set(left, this.#countPods(left));
    const { state } = this.#rollout!;
    this.#demand(currentStep(state) === undefined && state.background === undefined, 'a rollback is checked');
  }

  #send(command: RolloutCommand): void {
    // An abort of a rollback would be the user's own undoing of it.
    if (command === 'abort' && this.#isRollback) return;
    const [hadCrashed, before] = [this.#hasCrashed, this.#rollout?.state];
    const isWaving = command === 'skip' || command === 'promote';
    // Only the successor of a rollout that waited for approval may need its name.
    const named = before?.followsUnapproved ? { revision: before.toRevision } : {};
    const response = this.#rollout?.send(command, named) ?? 'rejected';
    if (response.startsWith('rejected')) return;
    this.#note(command);
    if (isWaving) this.#waved.add(this.#template);
    this.#hasCrashed = hadCrashed && !(command === 'retry' && (before?.aborted ?? before?.crash));
    this.#judge();
  }

  #onCrash(pod: Pod, version: Version): void {
    this.#demand(findCrash(pod) !== undefined, 'a crash is not recognized');
    if (version === this.#template && this.#wasInSteps) this.#hasCrashed = true;
    if (this.draw.hasCrashSignals) this.#workload.rollouts.reportCrash(pod);
  }

  #onGiven(version: Version): void {
    const rank = this.#shipped.indexOf(version);
    const isPast = rank >= 0 && rank < this.#shipped.length - 1 && version !== this.#template;
    this.#demand(!isPast, 'a pod goes back past the last version that shipped');
  }

  #countPods(version: Version): number {
    return this.#nodes.active.filter((pod) => this.#nodes.versionOf(pod) === version).length;
  }

  get #hasAllPods(): boolean {
    const replicas = this.#replicas;
    return replicas.length > 0 && replicas.every((pod) => this.#nodes.versionOf(pod) === this.#template);
  }

  get #replicas(): Pod[] {
    return this.#nodes.active.filter((pod) => !isClaimed(pod));
  }

  #hasShipped(): boolean {
    const { state } = this.#rollout ?? {};
    if (state === undefined || this.#template === this.#shipped.at(-1) || !(this.#hasAllPods || state.closed))
      return false;
    return currentStep(state) === undefined && !state.aborted && !state.background?.failure;
  }

  #ship(how: string): void {
    this.seen.add(how);
    this.#shipped.push(this.#template);
  }

  #judge(): void {
    const { state } = this.#rollout ?? {};
    if (state === undefined || state.number <= this.#outdatedNumber) return;
    if (state.number !== this.#attempt?.number)
      [this.#hasCrashed, this.#wasInSteps, this.#hasRun] = [false, false, false];
    this.#hasRun ||= this.#countPods(this.#template) > 0;
    const isNewlyAborted = state.aborted && !this.#attempt?.aborted;
    const isNewlyCompleted = state.closed?.outcome === 'Completed' && this.#attempt?.closed === undefined;
    this.#attempt = state;
    const { quality } = this.#template;
    const { partition, paused } = state.allowance;
    // An edit can delete the current step, whose check or failure then still keeps the pods as they are.
    const isKept = this.#wasInSteps && (state.beforeEdit !== undefined || paused);
    const isInSteps = (isKept || (currentStep(state) !== undefined && partition !== '0%')) && !state.aborted;
    if (this.#wasInSteps && !isInSteps && !state.aborted) this.#judgePass(state);
    this.#wasInSteps = isInSteps;
    if (isNewlyCompleted && this.#hasShipped()) this.#ship('shipped');

    const isMeasured = this.draw.check !== 'none';
    const fails = quality === 'unready' || (isMeasured && (quality === 'bad' || quality === 'silent'));
    const isEverywhere = this.#hasAllPods && this.#replicas.length >= this.draw.replicas;
    this.#demand(!fails || !isEverywhere || this.#waved.has(this.#template), `a ${quality} version reaches all pods`);

    const isBlamed = state.crash ?? state.background?.failure ?? state.hook?.status === 'failed';
    const isAborted = state.aborted?.because !== undefined;
    if (isBlamed || isAborted) this.seen.add(`stops ${quality}`);
    const isAbortedByCheck = isAborted && !state.aborted?.because?.includes('progressDeadlineSeconds');
    this.#demand(quality !== 'good' || !(isBlamed || isAbortedByCheck), 'a good version is blamed');
    const waitsForScaleOut = this.#nodes.pods.size === 0 && this.#nodes.nowMs > (this.#emptySinceMs ?? Infinity) + 2000;
    this.#demand(!(waitsForScaleOut && isNewlyAborted && isAborted), 'a wait for a scale-out is aborted');
    this.#demand(!this.#isRollback || !isAborted, 'a rollback is aborted automatically');
  }

  /** The rollout has just allowed all pods. */
  #judgePass({ background }: RolloutState): void {
    if (this.#waved.has(this.#template)) return;
    this.#demand(this.#hasRun, 'a canary passes without a pod');
    this.#demand(!this.#hasCrashed, 'a canary passes although it has crashed');
    const { latest } = this.#workload.rollouts;
    this.#demand(background === undefined || latest === 'Successful', `a canary passes with the measurement ${latest}`);
  }

  /** Once the faults end, a good version needs nothing but `resume`. */
  #converge(): void {
    this.#nodes.closed.clear();
    this.#scale(this.draw.replicas);
    this.#apply({ number: this.#nodes.versions.size + 1, quality: 'good', afterSeconds: 0 });
    for (let second = 0; second < 600 && !this.#rollout?.state.closed; second += 1) {
      if (this.#rollout?.state.pause?.endsAtMs === undefined) this.#send('resume');
      this.#tick();
    }
    this.#tick();
    this.#demand(this.#rollout?.state.closed?.outcome === 'Completed' && this.#hasAllPods, 'a fix does not complete');
  }
}
