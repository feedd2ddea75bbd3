/** One liveness probe. A failure counts against the guest only if the probe has reached its network card. */
import type { LivenessProbe } from '../../../core/compute-node/protocol.ts';
import { hasCode } from '../../agent-common/failure.ts';
import { PRIVATE_NETWORK, PROBE_ADDRESS } from '../network/addresses.ts';
import type { GuestNetwork } from '../network/guest-network.ts';
import { askMonitor, type Monitor, QmpSilence } from '../qemu/qmp.ts';
import { sendProbe } from './attempt.ts';

/** The pod has run out of ports, files or memory. */
const LOCAL_ERRORS = ['EADDRINUSE', 'EADDRNOTAVAIL', 'EMFILE', 'ENFILE', 'ENOBUFS', 'ENOMEM'];

/** Resolves to undefined if the probe could not be sent. Never throws. */
export async function attemptLivenessProbe(
  probe: LivenessProbe,
  qmp: Monitor,
  network: Pick<GuestNetwork, 'podAddress'> | undefined,
): Promise<boolean | undefined> {
  const port = (probe.httpGet ?? probe.tcpSocket)?.port;
  if (network === undefined || port === undefined) return undefined;
  const { podAddress } = network;
  if (podAddress === undefined && !(await forwardPort(port, qmp).catch(() => false))) return undefined;
  return sendProbe(probe, qmp, podAddress).catch((error) =>
    error instanceof QmpSilence || hasCode(error, ...LOCAL_ERRORS) ? undefined : false,
  );
}

/** In User mode. qemu's arguments cannot do this, because the probe can be added while the guest runs. */
async function forwardPort(port: number, qmp: Monitor): Promise<boolean> {
  const forward = new RegExp(String.raw`TCP\[HOST_FORWARD\] +\d+ +\S+ +${port} `);
  if (forward.test(await askMonitor(qmp, 'info usernet'))) return true;
  return (await askMonitor(qmp, `hostfwd_add tcp:${PROBE_ADDRESS}:${port}-${PRIVATE_NETWORK.guest}:${port}`)) === '';
}
