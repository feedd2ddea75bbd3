/** Lets `holdfast doctor` and `holdfast plan` try a drain with the settings of the installed controller. */
import type { ForecastDrains } from '../../../core/compute-node/migration/drain-forecast.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { readPlacementPolicy } from '../../../workers/compute-node/config.ts';
import type { Setting } from '../../../workers/settings.ts';
import { flagValue, type Installation, readInstallation } from '../../client/doctor/installation.ts';

export const forecasterFor =
  (client: KubernetesClient, userNamespace: string, known?: Installation): ForecastDrains =>
  async (request) => {
    // Imported lazily, so that other commands do not load the controller's caches.
    const { drainForecaster } = await import('../../../activities/compute-node/drain-forecast.ts');
    const { controller, namespaces: servedNamespaces } = known ?? (await readInstallation(client));
    const { args = [], env = [] } = controller?.spec?.template.spec.containers[0] ?? {};
    const policy = readPlacementPolicy(<T>({ flag, env: variable, fallback, schema }: Setting) => {
      const text = flagValue(args, flag) ?? env.find(({ name }) => name === variable)?.value;
      return schema.parse(text ?? fallback) as T;
    });
    return await drainForecaster(client, { policy, servedNamespaces, userNamespace }, Date.now())(request);
  };
