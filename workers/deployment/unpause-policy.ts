/** In opt-in mode, tracks whether the admission policy that refuses to unpause a Deployment is in force. */
import { setTimeout as delay } from 'node:timers/promises';
import { UNPAUSE_POLICY } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { admissionPolicies, admissionPolicyBindings } from '../../kubernetes/resource-types.ts';

const CHECK_INTERVAL_MS = 10_000;

interface Binding extends KubernetesObject {
  spec?: { policyName?: string; validationActions?: string[]; matchResources?: unknown };
}

export class UnpausePolicyCheck {
  isMissing = true;
  readonly #client: KubernetesClient;

  constructor(client: KubernetesClient) {
    this.#client = client;
  }

  /** A transient error keeps the last result. */
  async check(signal: AbortSignal): Promise<void> {
    const ref = { name: UNPAUSE_POLICY };
    try {
      await this.#client.get(admissionPolicies, ref, { signal });
      const { spec }: Binding = await this.#client.get(admissionPolicyBindings, ref, { signal });
      // A binding that selects resources may leave some Deployments out.
      this.isMissing =
        spec?.policyName !== UNPAUSE_POLICY ||
        !spec.validationActions?.includes('Deny') ||
        spec.matchResources !== undefined;
    } catch (error) {
      if (isApiError(error, 'notFound', 'forbidden')) this.isMissing = true;
    }
  }

  /** Ends when `signal` aborts. */
  async run(onChange: () => void, signal: AbortSignal): Promise<void> {
    while (await delay(CHECK_INTERVAL_MS, true, { signal }).catch(() => false)) {
      const wasMissing = this.isMissing;
      await this.check(signal);
      if (this.isMissing !== wasMissing) onChange();
    }
  }
}
