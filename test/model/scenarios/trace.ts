/** Formats a scenario run as text: one line per event, with the time, pod counts, moves and reasons. */

import type { Blocker, Move, Plan } from '../../../core/workload/plan/types.ts';
import { EPOCH_MS } from '../api-server.ts';
import { describeFinalState } from './final-state.ts';
import type { ScenarioWorkload } from './workload.ts';

/** These blockers occur in every update, so they are printed only at the end of a wait. */
const ROUTINE_BLOCKERS: ReadonlySet<string> = new Set(['PodsNotReady', 'GateWaiting']);

const TIMESTAMP = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{3})?Z/g;
const GENERATED_NAME = /lobby-(?:old\d+|[a-z0-9]{5})\b/g;

function formatAction(move: Move): string {
  switch (move.act) {
    case 'create':
      return 'create';
    case 'delete':
      return move.force ? 'force delete' : 'delete';
    case 'close-gate':
      return move.thenPatch ? 'readiness gate off, patch images' : 'readiness gate off';
    case 'patch-images':
      return move.isHot ? 'hot patch' : 'patch images';
    case 'patch-metadata':
      return 'patch metadata';
    case 'leave-services':
      return 'leave Services';
    case 'open-gate':
      return 'readiness gate on';
    case 'mark':
      return move.mark.kind === 'updated' ? 'start hook after update' : `start hook before ${move.mark.kind}`;
    case 'resize':
      return 'resize';
    case 'unmark':
      return 'unmark';
    case 'end-hook':
      return 'terminate hook';
    case 'fence':
      return 'fence';
    case 'adopt':
      return 'adopt';
    case 'release':
      return 'release';
  }
}

/** The pod name. A create also shows the revision, index and claims. */
function formatPod(move: Move): string {
  if (move.act !== 'create') return move.pod;
  const index = move.index === undefined ? '' : `#${move.index}`;
  const claims = move.claims === undefined ? '' : ` with ${move.claims.join(', ')}`;
  return `${move.pod}@${move.revision}${index}${claims}`;
}

export class Trace {
  readonly #lines: string[] = [];
  readonly #workload: ScenarioWorkload;
  /** Maps generated pod names to p1, p2, ... in order of appearance. */
  readonly #aliases = new Map<string, string>();
  #blockers = '';
  #rollout = '';

  constructor(workload: ScenarioWorkload) {
    this.#workload = workload;
  }

  recordHeader(): void {
    const { title, kind, spec, annotations } = this.#workload.scenario;
    for (const { metadata } of this.#workload.active()) this.#aliasOf(metadata.name);
    this.#lines.push(
      `# ${title}`,
      `${kind} ${JSON.stringify({ ...spec, ...(annotations ? { annotations } : {}) })}`,
      '',
    );
    this.#line('initial', this.#formatCounts(this.#workload.planFromLiveState()));
  }

  recordAction(source: string, text: string): void {
    this.#line(source, text);
  }

  /** Records the moves and any new blockers of one reconcile. */
  recordPlan(plan: Plan): void {
    this.#recordRollout();
    if (plan.moves.length > 0) this.#line(this.#formatCounts(plan), this.#formatMoves(plan.moves));
    const notable = plan.blockers.filter(({ reason }) => !ROUTINE_BLOCKERS.has(reason));
    const text = notable.map(({ reason, message }) => `${reason}: ${message}`).join(' ');
    if (text !== this.#blockers && text !== '') this.#line('blocked', text);
    this.#blockers = text;
  }

  /** Records the pod counts and the first routine blocker at the end of a wait. */
  recordWaitEnd(text: string): void {
    this.#recordRollout();
    const plan = this.#workload.planFromLiveState();
    const blocker = plan.blockers.find(({ reason }: Blocker) => ROUTINE_BLOCKERS.has(reason));
    this.#line(this.#formatCounts(plan), `${text}${blocker === undefined ? '' : ` (${blocker.message})`}`);
  }

  end(): string {
    this.#lines.push('', ...describeFinalState(this.#workload).map((line) => this.#normalize(line)));
    return `${this.#lines.join('\n')}\n`;
  }

  #formatCounts({ counts: { available, perRevision }, resolved }: Plan): string {
    const entries = Object.entries(perRevision).sort(([a], [b]) => (a < b ? -1 : 1));
    const terminating = [...this.#workload.api.pods.values()].filter(
      ({ metadata }) => metadata.deletionTimestamp,
    ).length;
    const revisions = entries.map(([revision, count]) => `${revision}:${count}`);
    const all = [
      `${available}/${resolved.replicas}`,
      ...revisions,
      ...(terminating > 0 ? [`terminating:${terminating}`] : []),
    ];
    return all.join(' ');
  }

  /** Groups moves that have the same action and reason. */
  #formatMoves(moves: Move[]): string {
    const groups = new Map<string, { act: string; pods: string[]; reason: string }>();
    for (const move of moves) {
      const act = formatAction(move);
      const group = groups.get(`${act}/${move.reason}`) ?? { act, pods: [], reason: move.reason };
      groups.set(`${act}/${move.reason}`, group);
      group.pods.push(formatPod(move));
    }
    return [...groups.values()].map(({ act, pods, reason }) => `${act} ${pods.join(', ')} (${reason})`).join('; ');
  }

  #recordRollout(): void {
    const { rollout } = this.#workload.workflows.state;
    const view = rollout?.view;
    if (rollout === null || view == null) return;
    const pause = view.pause === undefined ? '' : ` (${view.pause.reason})`;
    const direction = rollout.rolledBack
      ? `rollback to ${rollout.toRevision}`
      : `${rollout.fromRevision} → ${rollout.toRevision}`;
    const text = `${direction}: ${view.phase} at step ${view.stepIndex} of ${view.stepCount}${pause}`;
    if (text !== this.#rollout) this.#line('rollout', text);
    this.#rollout = text;
  }

  #line(left: string, text: string): void {
    const time = `${this.#workload.seconds} s`.padStart(6);
    this.#lines.push(`${time}  ${left.padEnd(22)} ${this.#normalize(text)}`.trimEnd());
  }

  /** Replaces timestamps with elapsed seconds, and generated pod names with aliases. */
  #normalize(text: string): string {
    const timed = text.replace(TIMESTAMP, (stamp) => `${(Date.parse(stamp) - EPOCH_MS) / 1000} s`);
    return this.#workload.kind === 'GameStatefulSet'
      ? timed
      : timed.replace(GENERATED_NAME, (name) => this.#aliasOf(name));
  }

  #aliasOf(name: string): string {
    const alias = this.#aliases.get(name) ?? `p${this.#aliases.size + 1}`;
    this.#aliases.set(name, alias);
    return alias;
  }
}
