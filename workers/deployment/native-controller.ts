/**
 * Detects the native Deployment controller in replace mode, by its writes to Deployment statuses. An idle controller
 * writes nothing, so a short-lived probe Deployment gives it a reason to.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { FIELD_MANAGER } from '../../crds/api.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { deployments } from '../../kubernetes/resource-types.ts';
import type { StoreChange } from '../../kubernetes/store-reader.ts';

const PROBE_MS = 3_000;
const PROBE_INTERVAL_MS = 15_000;
const LABELS = { 'app.kubernetes.io/name': 'holdfast-probe' };
const MESSAGE =
  'Holdfast manages no Deployment while the native controller is running: start kube-controller-manager with --controllers=*,-deployment-controller, or use --deployments=opt-in';

/** Paused and without replicas, so it gets no ReplicaSet. */
const PROBE: Deployment = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { namespace: 'kube-system', name: 'holdfast-probe', labels: LABELS },
  spec: {
    replicas: 0,
    paused: true,
    selector: { matchLabels: LABELS },
    template: { metadata: { labels: LABELS }, spec: { containers: [{ name: 'none', image: 'none' }] } },
  },
};

export const isProbe = ({ metadata: { namespace, name } }: Deployment): boolean =>
  namespace === PROBE.metadata.namespace && name === PROBE.metadata.name;

interface ManagedFields {
  manager?: string;
  subresource?: string;
  time?: string;
  fieldsV1?: { 'f:status'?: object };
}

/** Distributions such as k3s run the controller under another name, but only a controller sets `observedGeneration`. */
const isNativeWrite = ({ manager, subresource, fieldsV1 }: ManagedFields): boolean =>
  subresource === 'status' &&
  manager !== FIELD_MANAGER &&
  (manager === 'kube-controller-manager' || 'f:observedGeneration' in (fieldsV1?.['f:status'] ?? {}));

type Ports = Pick<DeploymentPorts, 'client' | 'log' | 'recorder' | 'deployments'>;

export class NativeControllerDetector {
  state: ReturnType<DeploymentPorts['nativeController']> = 'unknown';
  readonly #writeTimes = new WeakMap<Deployment, string>();
  #writes = 0;

  /** The store's `trim` function, which sees the managed fields before they are dropped. */
  readonly inspect = (deployment: Deployment): Deployment => {
    const { managedFields = [] } = deployment.metadata as { managedFields?: ManagedFields[] };
    const time = managedFields
      .filter(isNativeWrite)
      .map((entry) => entry.time ?? '')
      .sort()
      .at(-1);
    if (time !== undefined) this.#writeTimes.set(deployment, time);
    return deployment;
  };

  /** Call once the store has synced. `onStopped` is called when Holdfast can start to act. Ends when `signal` aborts. */
  async run(ports: Ports, onStopped: () => void, signal: AbortSignal): Promise<void> {
    const stopListening = ports.deployments.onChange((change) => this.#onChange(ports, change));
    try {
      for (;;) {
        if (this.state !== 'stopped' && (await this.#isSilent(ports, signal))) {
          this.state = 'stopped';
          ports.log.info({}, 'the native Deployment controller is not running; managing all Deployments');
          onStopped();
        }
        await delay(this.state === 'unknown' ? PROBE_MS : PROBE_INTERVAL_MS, undefined, { signal });
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      stopListening();
    }
  }

  #onChange({ log, recorder }: Ports, change: StoreChange<Deployment>): void {
    if (change.kind !== 'modified') return;
    const { object, previous } = change;
    if ((this.#writeTimes.get(object) ?? '') <= (this.#writeTimes.get(previous) ?? '')) return;
    this.#writes += 1;
    if (this.state === 'running') return;
    this.state = 'running';
    log.warn({}, MESSAGE);
    recordWarning(recorder, object, 'Sync', { reason: 'NativeControllerRunning', message: MESSAGE });
  }

  /** If a policy rejects the probe, the result rests on the writes to other Deployments. */
  async #isSilent({ client, log, deployments: store }: Ports, signal: AbortSignal): Promise<boolean> {
    const writes = this.#writes;
    const failure = await client.create(deployments, PROBE, { signal }).then(
      () => undefined,
      (error: unknown) => error,
    );
    if (failure !== undefined && !isApiError(failure, 'alreadyExists')) {
      log.warn({ problem: formatErrorLine(failure) }, 'failed to probe for the native Deployment controller');
      // Waiting for a failing webhook could block the very rollout that fixes it.
      if (!isApiError(failure) || failure.status === undefined) return false;
    }
    await delay(PROBE_MS, undefined, { signal });
    // Another replica's probe may have been answered before this process listened.
    const isAnswered = store.get(PROBE.metadata)?.status?.observedGeneration !== undefined;
    if (isAnswered) this.state = 'running';
    await client.delete(deployments, PROBE.metadata, { signal }).catch(() => undefined);
    return this.#writes === writes && !isAnswered && store.isFresh();
  }
}
