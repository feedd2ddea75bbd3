/**
 * Checks in the audit log that no member of a Release began its update before its stage, outside a window or above
 * `maxConcurrent`. It shares no code with the controller, and reads neither the Release's status nor a member's.
 * Going back needs an admission and a slot, unless it is an abort, but no hook, pause or window. It takes the last stage first.
 * It covers one Release in one namespace, with `matchLabels` selectors, and knows no `skip` or `promote`.
 */
import type { Command } from '../../../crds/command.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { IntOrString } from '../../../crds/kubernetes.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { ReleaseWindow, Stage } from '../../../crds/release/stage.ts';
import { type AuditEvent, type CommittedWrite, orderWrites } from './audit-log.ts';
import { MemberReplay, type MemberWorkload } from './release-members.ts';

export type OrderRule = 'version' | 'stage' | 'hook' | 'pause' | 'window' | 'maxConcurrent' | 'admission';

/** The first pod write of one member's update. */
export interface UpdateStart {
  member: string;
  image: string;
  atMs: number;
  /** How many members of its stage were updating, including this one. */
  concurrent: number;
  violations: OrderRule[];
}

const WORKLOADS = /^(gamedeployments|gamestatefulsets|deployments)$/;
const MINUTE_MS = 60_000;
/** A pause is stored in whole seconds. */
const ROUNDING_MS = 1_000;

/** Returns every update that began in the namespace, in commit order, with the rules that it broke. */
export function findUpdateStarts(events: readonly AuditEvent[], namespace: string): UpdateStart[] {
  const checker = new OrderChecker();
  const writes = orderWrites(events.filter(({ objectRef }) => objectRef?.namespace === namespace));
  return writes.flatMap((write) => checker.apply(write) ?? []);
}

class OrderChecker {
  readonly #members = new Map<string, MemberReplay>();
  #release: Release | undefined;
  /** When each hook succeeded, by `<version>/<stage name>`. */
  readonly #passedHooks = new Map<string, number>();
  /** `<version>/<stage index>` of each `resume`. */
  readonly #resumed = new Set<string>();

  apply(write: CommittedWrite): UpdateStart | undefined {
    const { resource, event } = write;
    const object: unknown = event.responseObject;
    if (resource === 'releases') this.#release = event.verb === 'delete' ? undefined : (object as Release);
    else if (resource === 'hookruns/status') this.#applyHookRun(object as HookRun, write.respondedMs);
    else if (resource === 'commands' && event.verb === 'create') this.#applyCommand(object as Command);
    else if (WORKLOADS.test(resource) && event.verb !== 'delete') this.#applyWorkload(object as MemberWorkload);
    else if (resource === 'pods' || resource === 'pods/status') return this.#applyPodWrite(write);
    return undefined;
  }

  #applyHookRun({ spec, status }: HookRun, atMs: number): void {
    const argument = (name: string): string | undefined => spec.args?.find((each) => each.name === name)?.value;
    const key = `${argument('ReleaseVersion')}/${argument('StageName')}`;
    if (status?.phase === 'Successful' && !this.#passedHooks.has(key)) this.#passedHooks.set(key, atMs);
  }

  #applyCommand({ spec: { target, verb, step } }: Command): void {
    if (target.kind !== 'Release') this.#members.get(target.name)?.applyCommand(verb);
    if (target.kind === 'Release' && verb === 'resume') this.#resumed.add(`${this.#release?.spec.version}/${step}`);
  }

  #applyWorkload(object: MemberWorkload): void {
    const member = this.#members.get(object.metadata.name);
    if (member === undefined) this.#members.set(object.metadata.name, new MemberReplay(object));
    else member.applySpec(object);
  }

  #applyPodWrite(write: CommittedWrite): UpdateStart | undefined {
    const member = this.#members.get(write.event.responseObject?.metadata?.labels?.app ?? '');
    const image = member?.applyPodWrite(write);
    if (member === undefined || image === undefined) return undefined;
    const atMs = write.respondedMs;
    const index = this.#stageIndexOf(member);
    const peers = this.#membersOf(index);
    const concurrent = peers.filter(({ isUpdating }) => isUpdating).length;
    const start = { member: member.name, image, atMs, concurrent };
    const { version, stages = [] } = this.#release?.spec ?? {};
    const stage = stages[index];
    if (stage === undefined || member.version !== version || member.image !== image)
      return { ...start, violations: ['version'] };
    const forward = stages.slice(0, index).flatMap((each, at) => this.#checkPassed(each, at, atMs));
    if (stage.windows?.some((window) => isOpen(window, atMs)) === false) forward.push('window');
    // A member that is reverted by itself halts the release, and returns whatever its stage.
    const later = member.hasNewVersion ? stages.slice(index + 1) : [];
    const isEarly = later.some((each, at) => this.#checkPassed(each, index + 1 + at, atMs).includes('stage'));
    const violations: OrderRule[] = member.isGoingBack ? (isEarly ? ['stage'] : []) : forward;
    if (member.isGoingBack && !member.isAdmitted) violations.push('admission');
    const slots = resolve(stage.maxConcurrent ?? 1, peers.length, Math.ceil);
    if (concurrent > slots + countToleratedFailures(stage, peers)) violations.push('maxConcurrent');
    return { ...start, violations };
  }

  #checkPassed(stage: Stage, index: number, atMs: number): OrderRule[] {
    const version = this.#release?.spec.version;
    const members = this.#membersOf(index);
    const unfinished = members.filter((member) => !member.isUpdated || member.version !== version);
    if (unfinished.length > countToleratedFailures(stage, members)) return ['stage'];
    const hookAtMs = stage.hook ? this.#passedHooks.get(`${version}/${stage.name}`) : 0;
    if (hookAtMs === undefined) return ['hook'];
    if (stage.pause === undefined || this.#resumed.has(`${version}/${index}`)) return [];
    const pausedAtMs = Math.max(hookAtMs, ...members.map(({ updatedAtMs }) => updatedAtMs));
    const durationMs = Number(stage.pause?.duration ?? Number.POSITIVE_INFINITY) * 1_000;
    return atMs + ROUNDING_MS >= pausedAtMs + durationMs ? [] : ['pause'];
  }

  #stageIndexOf({ object: { metadata } }: MemberReplay): number {
    const matches = ({ selector }: Stage): boolean =>
      Object.entries(selector?.matchLabels ?? {}).every(([key, value]) => metadata.labels?.[key] === value);
    const release = this.#release;
    const isMember = release !== undefined && metadata.labels?.['holdfast.dev/release'] === release.metadata.name;
    return isMember ? release.spec.stages.findIndex(matches) : -1;
  }

  #membersOf(index: number): MemberReplay[] {
    return [...this.#members.values()].filter((member) => this.#stageIndexOf(member) === index);
  }
}

const resolve = (value: IntOrString, total: number, round: (exact: number) => number): number =>
  typeof value === 'number' ? value : round((Number.parseInt(value, 10) * total) / 100);

function countToleratedFailures({ maxFailed = 0 }: Stage, members: MemberReplay[]): number {
  const failed = members.filter(({ cannotPull }) => cannotPull).length;
  return Math.min(failed, resolve(maxFailed, members.length, Math.floor));
}

/** Looks back minute by minute for the opening, so that it needs no calendar arithmetic. */
function isOpen({ days, start, minutes, timeZone }: ReleaseWindow, atMs: number): boolean {
  const clock = new Intl.DateTimeFormat('en-GB', {
    timeZone: timeZone ?? 'UTC',
    weekday: 'short',
    hour: '2-digit',
    minute: '2-digit',
  });
  for (let ago = 0; ago < minutes; ago++) {
    const [day, time] = clock.format(atMs - ago * MINUTE_MS).split(/,? /);
    if (time === start && (days?.some((each) => each === day) ?? true)) return true;
  }
  return false;
}
