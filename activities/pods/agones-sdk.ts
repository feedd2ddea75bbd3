/** Gives a new pod the sidecar of the Agones SDK, and its namespace the ServiceAccount that the sidecar uses. */
import { formatErrorLine } from '../../core/errors.ts';
import type { NamespaceRules } from '../../core/pods/added-containers.ts';
import { hasAgonesSdk, ownAccountOf, type SdkProgram, withRevisionSdk } from '../../core/pods/agones-sdk.ts';
import { AGONES_SDK_ACCOUNT } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { KubernetesObject, Pod, PodTemplateSpec } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { ensureBoundAccount } from '../bound-account.ts';
import { findOwnAccountProblem } from './own-sdk-account.ts';

export const ACCOUNT_CHECK_MS = 30_000;

const DISABLED =
  'spec.fleet.agonesSdk is disabled. Set the chart value agonesSdk.enabled=true, or pass the image of this version of Holdfast to the controller as --agones-sdk-image';

export const accountKeyOf = (scope: string | undefined, name: string): string => `${scope}/${name}`;

export class AgonesSdk {
  readonly program: SdkProgram;
  /** What the leader last found wrong with the own accounts of running pods, by their namespace and name. */
  readonly accountProblems = new Map<string, string | undefined>();
  readonly #client: KubernetesClient;
  readonly #monotonicMs: () => number;
  /** By the UID of the workload, which a recreated namespace does not keep, and the account. */
  readonly #checks = new Map<string, { atMs: number; problem: Promise<string | undefined> }>();

  constructor(program: SdkProgram, client: KubernetesClient, monotonicMs: () => number) {
    this.program = program;
    this.#client = client;
    this.#monotonicMs = monotonicMs;
  }

  /** @throws ApiError */
  async ensureAccount({ metadata: { namespace = '', uid } }: KubernetesObject): Promise<void> {
    await this.#share(accountKeyOf(uid, AGONES_SDK_ACCOUNT), () =>
      ensureBoundAccount(this.#client, namespace, AGONES_SDK_ACCOUNT).then(() => undefined),
    );
  }

  /** For a real pod only. An invalid template is tried again only after minutes, and a refused pod soon. @throws ApiError */
  async checkOwnAccount({ metadata }: KubernetesObject, template: PodTemplateSpec): Promise<string | undefined> {
    const name = hasAgonesSdk(template) ? ownAccountOf(template.spec) : undefined;
    if (name === undefined) return undefined;
    const { namespace = '', uid } = metadata;
    return await this.#share(accountKeyOf(uid, name), () => findOwnAccountProblem(this.#client, namespace, name));
  }

  /** The pods that a workload creates within `ACCOUNT_CHECK_MS` share one success. */
  async #share(key: string, findProblem: () => Promise<string | undefined>): Promise<string | undefined> {
    const nowMs = this.#monotonicMs();
    for (const [each, { atMs }] of this.#checks) if (nowMs - atMs >= ACCOUNT_CHECK_MS) this.#checks.delete(each);
    const check = this.#checks.get(key) ?? { atMs: nowMs, problem: findProblem() };
    this.#checks.set(key, check);
    try {
      const problem = await check.problem;
      if (problem !== undefined) this.#checks.delete(key);
      return problem;
    } catch (error) {
      this.#checks.delete(key);
      throw error;
    }
  }
}

/**
 * Call this before a pod of `template` is sent, also in a dry run. Returns the reason if no such pod can work.
 * @throws ApiError if a request fails for a reason that may pass.
 */
export async function prepareSdk(
  sdk: AgonesSdk | undefined,
  workload: GameWorkload,
  template: PodTemplateSpec,
): Promise<string | undefined> {
  if (!hasAgonesSdk(template)) return undefined;
  if (sdk === undefined) return DISABLED;
  if (ownAccountOf(template.spec) !== undefined) return undefined;
  try {
    await sdk.ensureAccount(workload);
    return undefined;
  } catch (error) {
    // The controller may bind only a role that exists.
    if (isApiError(error, 'notFound'))
      return `spec.fleet.agonesSdk needs the ClusterRole ${AGONES_SDK_ACCOUNT}: upgrade the chart, or run \`holdfast install\``;
    if (!isApiError(error, 'forbidden', 'invalid')) throw error;
    return `spec.fleet.agonesSdk needs the ServiceAccount ${AGONES_SDK_ACCOUNT} and its RoleBinding: ${formatErrorLine(error)}`;
  }
}

export const injectSdk = (pod: Pod, workload: GameWorkload, sdk: AgonesSdk | undefined, rules: NamespaceRules): Pod =>
  sdk === undefined ? pod : withRevisionSdk(pod, workload, sdk.program, rules);
