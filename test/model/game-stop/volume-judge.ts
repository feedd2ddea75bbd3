/** Applies the invariants about worlds to a game workload, and checks that it neither waits nor halts without need. */
import { isDeepStrictEqual } from 'node:util';
import { revisionOf } from '../../../core/pods/predicates.ts';
import { isControlledBy } from '../../../core/util/ownership.ts';
import type { Blocker, Plan } from '../../../core/workload/plan/types.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { hasEnded, isUp } from './containers.ts';
import type { Fault } from './draw.ts';
import type { Holdfast } from './holdfast.ts';
import { hasOneServer, runsImageOf } from './manifests.ts';
import { BACKUP, VolumePromises } from './volume-promises.ts';
import { findVolume, LOST_NODE, type Process } from './volumes.ts';
import type { World } from './world.ts';

export const isHalt = ({ reason }: Blocker): boolean => reason === 'KilledAfterGracePeriod' || reason === 'SaveFailed';

/** After these, Holdfast may not have seen how a server ended. */
const BLINDING: Fault[] = ['controllerOutage', 'temporalOutage', 'kubeletOutage', 'laggingCache', 'lostWrites'];

export class VolumeJudge {
  readonly #promises: VolumePromises;
  readonly #world: World;
  readonly #holdfast: Holdfast;
  readonly #report: (violation: string) => void;
  /** The revision of each pod, by its UID. */
  readonly #written = new Map<string | undefined, string>();
  /** The one that has last run in it. */
  readonly #ran = new Map<string | undefined, string>();
  /** The UIDs of the pods that an update has deleted. */
  readonly #deleted = new Set<string | undefined>();
  /** As of the start of the current wave. */
  #saving: Process[] = [];
  #template = '';
  #request = '';
  /** A skip holds for all further saves of a template. */
  #isSkipped = false;
  /** The pod that the last halt has named, and the start of this template's rollout. */
  #halt = { pod: '', sinceMs: 0 };

  constructor(world: World, holdfast: Holdfast, report: (violation: string) => void) {
    const { api, draw } = world;
    this.#world = world;
    this.#holdfast = holdfast;
    this.#report = report;
    this.#promises = new VolumePromises(world);
    this.#promises.isExclusive = draw.volume === 'templates' || (hasOneServer(draw) && draw.surge === 0);
    this.#promises.onSecondWriter = report;
    if (!draw.oldVersionsReadWorlds) this.#promises.onOlderRevision = report;
    this.#promises.onTooLittleTime = report;
    world.volumes.revisionOf = (pod) => this.#findRunningRevision(pod);
    api.server.listeners.push((plural, _, object) => {
      const [pod, { uid }] = [object as Pod, object.metadata];
      if (plural !== 'pods' || this.#written.get(uid) === revisionOf(pod)) return;
      this.#written.set(uid, revisionOf(pod));
      this.#promises.noteRevision(pod, this.#identify(revisionOf(pod)));
    });
  }

  checkWave({ blockers }: Plan): void {
    const { api, stable } = this.#world;
    const { target, workload, isAborted, isAbortAutomatic } = this.#holdfast;
    const promises = this.#promises;
    const template = `${workload.metadata.uid} ${target}`;
    if (template !== this.#template)
      [this.#template, this.#isSkipped, this.#halt] = [template, false, { pod: '', sinceMs: api.nowMs }];
    const asked = isAborted && !isAbortAutomatic ? stable : target;
    if (`${template} ${asked}` !== this.#request) promises.noteRequest(this.#identify(asked));
    this.#request = `${template} ${asked}`;
    const { pod, sinceMs } = this.#halt;
    const skips = [pod, promises.unanswered ?? ''].map((name) => this.#holdfast.commands.pods[name]?.skippedAtMs ?? -1);
    this.#isSkipped ||= skips.some((atMs) => atMs >= sinceMs);
    this.#saving = promises.listSaving();
    for (const blocker of blockers) {
      if (isHalt(blocker)) this.#checkHalt(blocker);
      if (blocker.reason === 'WaitsForVolume' && !this.#world.faults.has('laggingCache')) this.#checkWait(blocker);
    }
  }

  checkWrite(pod: Pod, after?: Pod): void {
    const { wanted, target, isAbortAutomatic } = this.#holdfast;
    const { acting } = this.#holdfast.acts;
    const isStop = isUp(pod, 'game') && !(after && isUp(after, 'game'));
    if (!isStop || typeof acting !== 'object' || (acting.act === 'delete' && acting.cause !== 'update')) return;
    if (after === undefined) this.#deleted.add(pod.metadata.uid);
    const cutShort = this.#promises.noteUpdate(pod);
    const { draw, stable, volumes } = this.#world;
    // On a shared world, both revisions run anyway.
    const isReturn =
      isAbortAutomatic &&
      wanted === stable &&
      volumes.processes.get(pod.metadata.uid)?.revision === this.#identify(target);
    if (isReturn && !draw.oldVersionsReadWorlds && draw.volume === 'shared')
      this.#report(`an older revision runs on a world: an automatic abort stops ${pod.metadata.name}`);
    if (this.#isSkipped || wanted === stable) return;
    const { name } = pod.metadata;
    if (cutShort) this.#report(`a save was cut short without a halt: ${name} is updated after ${cutShort}`);
    const saving = this.#saving.find(({ uid }) => this.#deleted.has(uid) && !this.#isLost(uid));
    if (saving) this.#report(`a server is updated while another saves: ${name} beside ${saving.pod}`);
  }

  /** An update in place that leaves the game as it is has not run until the new sidecar has. */
  #findRunningRevision(pod: Pod): string | undefined {
    if (!runsImageOf(pod)) return undefined;
    const [before, revision] = [this.#ran.get(pod.metadata.uid), this.#identify(revisionOf(pod))];
    const gameOf = (name?: string) => {
      const { metadata, spec } = this.#holdfast.revisions.find((each) => each.name === name)?.template ?? {};
      return [metadata, spec?.containers.find((each) => each.name === 'game')];
    };
    const isSidecarDown = pod.spec.containers.some(({ name }) => name === 'side' && !isUp(pod, name));
    if (before && isSidecarDown && isDeepStrictEqual(gameOf(before), gameOf(revision))) return before;
    this.#ran.set(pod.metadata.uid, revision);
    return revision;
  }

  /** In a draw without a sidecar or configuration, some revisions have the same template. */
  #identify(revision: string): string {
    const { revisions } = this.#holdfast;
    const own = revisions.find(({ name }) => name === revision)?.template;
    return revisions.find(({ template }) => isDeepStrictEqual(template, own))?.name ?? revision;
  }

  #isLost(uid: string | undefined): boolean {
    return this.#world.api.allPods.some(({ metadata, spec }) => metadata.uid === uid && spec.nodeName === LOST_NODE);
  }

  #checkHalt({ pod = '' }: Blocker): void {
    this.#halt.pod = pod;
    if (!this.#promises.cutShort.has(pod) && !BLINDING.some((fault) => this.#world.struck.has(fault)))
      this.#report(`a halt for a server that has saved: ${pod}`);
  }

  #checkWait({ pod: name = '', message }: Blocker): void {
    const { api, draw } = this.#world;
    const pod = api.objects.get(name) as Pod | undefined;
    const isSurge = hasOneServer(draw) && draw.surge > 0 && draw.volume !== 'readOnly';
    const isOwn = pod !== undefined && isControlledBy(pod, this.#holdfast.workload.metadata);
    if (isSurge ? isOwn : !this.#promises.isExclusive || draw.volume === 'readOnly')
      this.#report(`a workload that shares its volume waits: ${message}`);
    if (pod === undefined || name === BACKUP || hasEnded(pod)) this.#report(`a wait for no server: ${message}`);
    else if (!message.includes(name) || !message.includes(` ${findVolume(pod)?.volume}`))
      this.#report(`a wait does not name its pod and its volume: ${message}`);
  }
}
