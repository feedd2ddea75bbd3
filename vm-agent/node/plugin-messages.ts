/** The messages of the device plugin API. The field numbers are those of k8s.io/kubelet, deviceplugin/v1beta1/api.proto. */
import type { Device } from './devices.ts';
import { decodeField, encodeMessage, type Field } from './protobuf.ts';

export const registerRequest = (endpoint: string, resourceName: string): Buffer =>
  encodeMessage([1, 'v1beta1'], [2, endpoint], [3, resourceName]);

/** With every option off, the kubelet calls neither PreStartContainer nor GetPreferredAllocation. */
export const devicePluginOptions = (): Buffer => encodeMessage();

/** The IDs must be the same after a restart, because the kubelet records which pod has which. */
export function listAndWatchResponse(count: number): Buffer {
  const device = (id: number): Buffer => encodeMessage([1, String(id)], [2, 'Healthy']);
  return encodeMessage(...Array.from({ length: count }, (_, id): Field => [1, device(id)]));
}

/** Gives every container in the request the same devices. */
export function allocateResponse(request: Buffer, devices: readonly Device[]): Buffer {
  const specs = devices.map(({ containerPath, hostPath }) =>
    encodeMessage([1, containerPath], [2, hostPath], [3, 'rw']),
  );
  const containerResponse = encodeMessage(...specs.map((spec): Field => [3, spec]));
  const containerRequests = decodeField(request, 1);
  return encodeMessage(...containerRequests.map((): Field => [1, containerResponse]));
}
