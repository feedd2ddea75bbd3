/** Builds synthetic audit logs for the checker's tests, one write at a time, on a fake clock. */
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Condition, Pod } from '../../../crds/kubernetes.ts';
import type { AuditEvent } from './audit-log.ts';

const CONTROLLER = 'holdfast/test';
const KWOK = 'kwok/v0.8.0';
const KUBECTL = 'kubectl/v1.37.1';
const WORKLOAD_UID = 'uid-of-lobby';
const WORKLOAD = { name: 'lobby', uid: WORKLOAD_UID };
const START_MS = Date.parse('2026-01-01T12:00:00Z');

type Spec = Partial<GameDeployment['spec']> | Partial<GameStatefulSet['spec']>;

interface HookRunOptions {
  /** The label `hookrun-type`. */
  type: string;
  phase?: string;
  attempt?: number | string;
  /** The pod's revision. */
  revision?: string;
}

export class AuditLogBuilder {
  readonly events: AuditEvent[] = [];
  #nowMs = START_MS;
  #revision = 1_000;
  #spec: Spec = {};
  #status: GameWorkload['status'];
  readonly #pods = new Map<string, Pod>();
  readonly #versions = new Map<string, string>();
  /** How many pods have used each name, to give each a distinct uid. */
  readonly #nameUses = new Map<string, number>();
  readonly #kind: GameWorkload['kind'];

  constructor(kind: GameWorkload['kind'] = 'GameDeployment') {
    this.#kind = kind;
  }

  get #owner() {
    return { apiVersion: 'v1alpha1', kind: this.#kind, ...WORKLOAD, controller: true };
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  /** Advances the clock. Each write also advances it by 10 ms. */
  advance(durationMs: number): this {
    this.#nowMs += durationMs;
    return this;
  }

  /** A user writes the workload `games/lobby`. */
  writeSpec(spec: Spec): this {
    this.#spec = spec;
    return this.#writeWorkload(`${this.#kind.toLowerCase()}s`, KUBECTL);
  }

  /** The controller writes its status. */
  writeStatus(status: GameWorkload['status']): this {
    this.#status = status;
    return this.#writeWorkload(`${this.#kind.toLowerCase()}s/status`, CONTROLLER);
  }

  deleteWorkload(): this {
    return this.#write('delete', `${this.#kind.toLowerCase()}s`, 'lobby', KUBECTL, { kind: 'Status' });
  }

  /** Creates a Pending pod with its readiness gate True. */
  create(name: string, options: { revision?: string; by?: string } = {}): this {
    const { revision = 'r1', by = CONTROLLER } = options;
    const owner = this.#owner;
    const uses = this.#nameUses.get(name) ?? 0;
    this.#nameUses.set(name, uses + 1);
    const uid = uses === 0 ? `uid-of-${name}` : `uid-of-${name}-${uses}`;
    const pod: Pod = {
      metadata: { name, namespace: 'games', uid, ownerReferences: [owner] },
      spec: { containers: [{ name: 'game', image: 'game:1' }] },
      status: { phase: 'Pending', conditions: [conditionOf('InPlaceUpdateReady', 'True', this.#nowMs)] },
    };
    pod.metadata.labels = { 'controller-revision-hash': revision };
    return this.#writePod('create', 'pods', name, by, pod);
  }

  /** The API server answers the controller's create with an error. */
  failCreate(name: string, code: number): this {
    this.#write('create', 'pods', name, CONTROLLER, { kind: 'Status' });
    const requestObject = { metadata: { name, ownerReferences: [this.#owner] } };
    Object.assign(this.events.at(-1)!, { requestObject, responseStatus: { code } });
    return this;
  }

  /** The kubelet reports the pod's containers as running and the pod as ready or not. */
  report(name: string, ready: boolean, containerID = `${name}-1`): this {
    return this.change(name, KWOK, (pod, nowMs) => {
      const image = pod.spec.containers[0]?.image ?? '';
      const running = { name: 'game', image, imageID: image, containerID, ready, restartCount: 0 };
      pod.status = { ...pod.status, phase: 'Running', containerStatuses: [running] };
      setCondition(pod, conditionOf('Ready', ready ? 'True' : 'False', nowMs));
    });
  }

  fail(name: string): this {
    return this.change(name, KWOK, (pod) => {
      pod.status = { ...pod.status, phase: 'Failed' };
    });
  }

  createReady(names: readonly string[], revision = 'r1'): this {
    for (const name of names) this.create(name, { revision }).report(name, true);
    return this;
  }

  setGate(name: string, status: 'True' | 'False'): this {
    return this.change(name, CONTROLLER, (pod, nowMs) =>
      setCondition(pod, conditionOf('InPlaceUpdateReady', status, nowMs)),
    );
  }

  setImage(name: string, image: string, revision: string): this {
    return this.change(name, CONTROLLER, (pod) => {
      pod.spec.containers[0]!.image = image;
      pod.metadata.labels = { 'controller-revision-hash': revision };
    });
  }

  /** The pod's current resourceVersion. */
  versionOf(name: string): string {
    return this.#versions.get(name) ?? '';
  }

  /** Writes the readiness-gate-off patch of an in-place update. */
  closeGate(name: string, revision: string): this {
    return this.change(name, CONTROLLER, (pod, nowMs) => {
      const gate = conditionOf('InPlaceUpdateReady', 'False', nowMs);
      setCondition(pod, { ...gate, reason: 'StartInPlaceUpdate', message: revision });
    });
  }

  /** Sets the annotation that records a pending post-update hook, or removes it if `attempt` is undefined. */
  setPendingHook(name: string, attempt: string | undefined, edit: (pod: Pod) => void = () => {}): this {
    return this.change(name, CONTROLLER, (pod) => {
      const { 'holdfast.dev/updated': _, ...others } = pod.metadata.annotations ?? {};
      const mark = JSON.stringify({ kind: 'updated', attempt });
      pod.metadata.annotations = attempt === undefined ? others : { ...others, 'holdfast.dev/updated': mark };
      edit(pod);
    });
  }

  /** Patches the image and records the pending post-update hook in the same write. */
  update(name: string, revision: string, image = 'game:2'): this {
    return this.setPendingHook(name, this.versionOf(name), (pod) => {
      pod.spec.containers[0]!.image = image;
      pod.metadata.labels = { 'controller-revision-hash': revision };
    });
  }

  mark(name: string, attempt: number): this {
    return this.change(name, CONTROLLER, (pod) => {
      pod.metadata.annotations = { 'holdfast.dev/move': JSON.stringify({ kind: 'delete', attempt }) };
    });
  }

  /** A patch whose response contains only metadata, like those of the garbage collector. */
  touchMetadata(name: string, by: string): this {
    const { metadata } = this.#pods.get(name)!;
    return this.#write('patch', 'pods', name, by, { kind: 'PartialObjectMetadata', metadata });
  }

  change(name: string, by: string, edit: (pod: Pod, nowMs: number) => void): this {
    const pod = structuredClone(this.#pods.get(name)!);
    edit(pod, this.#nowMs);
    return this.#writePod('patch', 'pods', name, by, pod);
  }

  delete(name: string, by = CONTROLLER): this {
    const pod = structuredClone(this.#pods.get(name)!);
    Object.assign(pod.metadata, {
      deletionTimestamp: new Date(this.#nowMs).toISOString(),
      deletionGracePeriodSeconds: 30,
    });
    return this.#writePod('delete', 'pods', name, by, pod);
  }

  reportNode(name: string, ready: boolean): this {
    const conditions = [conditionOf('Ready', ready ? 'True' : 'False', this.#nowMs)];
    return this.#write('patch', 'nodes/status', name, KWOK, {
      kind: 'Node',
      metadata: { name },
      status: { conditions },
    });
  }

  /** Deletes with a zero grace period and leaves deletionTimestamp unchanged. */
  forceDelete(name: string): this {
    this.#writePod('delete', 'pods', name, CONTROLLER, structuredClone(this.#pods.get(name)!));
    this.events.at(-1)!.requestObject = { kind: 'DeleteOptions', gracePeriodSeconds: 0 };
    return this;
  }

  evict(name: string): this {
    return this.#write('create', 'pods/eviction', name, KUBECTL, { kind: 'Status' });
  }

  startHook(podName: string, options: HookRunOptions): this {
    return this.#writeHook('create', 'hookruns', podName, { phase: 'Running', ...options });
  }

  finishHook(podName: string, options: HookRunOptions): this {
    return this.#writeHook('update', 'hookruns/status', podName, options);
  }

  removeHook(podName: string, options: HookRunOptions, by = CONTROLLER): this {
    return this.#writeHook('delete', 'hookruns', podName, options, by);
  }

  #writeHook(verb: string, resource: string, podName: string, options: HookRunOptions, by = CONTROLLER): this {
    const { type, phase = 'Successful', attempt = 1, revision = 'r2' } = options;
    const uid = this.#pods.get(podName)?.metadata.uid ?? `uid-of-${podName}`;
    const ownerReferences = [this.#owner];
    const labels = {
      'hookrun-type': type,
      'workload-revision': revision,
      'holdfast.dev/pod-uid': uid,
      'holdfast.dev/attempt': String(attempt),
    };
    const metadata = { name: `${type}-${podName}-${attempt}`, labels, ownerReferences };
    return this.#write(verb, resource, metadata.name, by, { kind: 'HookRun', metadata, status: { phase } });
  }

  #writeWorkload(resource: string, by: string): this {
    const metadata = { ...WORKLOAD, namespace: 'games' };
    const object = { kind: this.#kind, metadata, spec: this.#spec, status: this.#status };
    return this.#write('update', resource, 'lobby', by, structuredClone(object));
  }

  #writePod(verb: string, resource: string, name: string, by: string, pod: Pod): this {
    this.#pods.set(name, pod);
    return this.#write(verb, resource, name, by, { kind: 'Pod', ...structuredClone(pod) });
  }

  #write(verb: string, target: string, name: string, by: string, object: AuditEvent['responseObject']): this {
    this.#nowMs += 10;
    const [resource, subresource] = target.split('/');
    const resourceVersion = String(++this.#revision);
    if (resource === 'pods') this.#versions.set(name, resourceVersion);
    const time = new Date(this.#nowMs).toISOString();
    this.events.push({
      auditID: `audit-${this.events.length}`,
      stage: 'ResponseComplete',
      verb,
      requestURI: `/${target}/${name}`,
      userAgent: by,
      objectRef: { resource, subresource, namespace: 'games', name },
      responseStatus: { code: 200 },
      responseObject: object?.metadata ? { ...object, metadata: { ...object.metadata, resourceVersion } } : object,
      requestReceivedTimestamp: time,
      stageTimestamp: time,
    });
    return this;
  }
}

function conditionOf(type: string, status: 'True' | 'False', nowMs: number): Condition {
  return { type, status, lastTransitionTime: new Date(nowMs).toISOString() };
}

function setCondition(pod: Pod, condition: Condition): void {
  const others = pod.status?.conditions?.filter(({ type }) => type !== condition.type) ?? [];
  pod.status = { ...pod.status, conditions: [...others, condition] };
}
