/** The kubelet device plugin, which lets VM pods open devices without being privileged. */
import { addAbortListener } from 'node:events';
import { join } from 'node:path';
import { DEVICES_RESOURCE } from '../../core/compute-node/names.ts';
import type { Device } from './devices.ts';
import { call, serve } from './grpc.ts';
import { allocateResponse, devicePluginOptions, listAndWatchResponse, registerRequest } from './plugin-messages.ts';

const ENDPOINT = 'holdfast-vm.sock';
/** The devices are shared, so the count only has to exceed the number of pods on a node. */
const DEVICE_COUNT = 1000;
/** Longer than the 10 s for which the kubelet tries to connect back, so that its error is the one reported. */
const REGISTER_TIMEOUT_MS = 15_000;

export class DevicePlugin {
  readonly #directory: string;
  readonly #devices: readonly Device[];
  #isRegistered = false;

  constructor(directory: string, devices: readonly Device[]) {
    this.#directory = directory;
    this.#devices = devices;
  }

  /** True while the kubelet watches the device list. */
  get isRegistered(): boolean {
    return this.#isRegistered;
  }

  /**
   * Registers, and serves the kubelet until it disconnects or `signal` aborts. A restarted kubelet has deleted the
   * plugin's socket and expects a new registration, so call this again when it returns.
   */
  async serveKubelet(signal: AbortSignal): Promise<void> {
    const ended = Promise.withResolvers<void>();
    const listDevices = (): Buffer => {
      this.#isRegistered = true;
      return listAndWatchResponse(DEVICE_COUNT);
    };
    const server = await serve(join(this.#directory, ENDPOINT), {
      '/v1beta1.DevicePlugin/GetDevicePluginOptions': { respond: devicePluginOptions },
      '/v1beta1.DevicePlugin/ListAndWatch': { respond: listDevices, onStreamClosed: ended.resolve },
      '/v1beta1.DevicePlugin/Allocate': { respond: (request) => allocateResponse(request, this.#devices) },
    });
    const abortListener = addAbortListener(signal, () => ended.resolve());
    try {
      await this.#register();
      await Promise.race([ended.promise, server.disconnected]);
    } finally {
      this.#isRegistered = false;
      abortListener[Symbol.dispose]();
      server.close();
    }
  }

  async #register(): Promise<void> {
    const kubelet = join(this.#directory, 'kubelet.sock');
    const request = registerRequest(ENDPOINT, DEVICES_RESOURCE);
    await call(kubelet, '/v1beta1.Registration/Register', request, AbortSignal.timeout(REGISTER_TIMEOUT_MS));
  }
}
