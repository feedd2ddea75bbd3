/** Runs the network code in a test pod. Usage: pod-process.ts ROLE NETWORK_JSON RUN_DIRECTORY [PROBE_JSON] */
import { createServer } from 'node:http';
import { networkArguments, newCard } from '../../../apps/vm-agent/network/card.ts';
import { openGuestNetwork } from '../../../apps/vm-agent/network/guest-network.ts';
import { natRules } from '../../../apps/vm-agent/network/nat-rules.ts';
import { readPodInterface } from '../../../apps/vm-agent/network/pod-interface.ts';
import { connectTap, setUpNetwork } from '../../../apps/vm-agent/network/setup.ts';
import { writeCheck } from '../../../apps/vm-agent/node/check/prepare.ts';
import { attemptProbe } from '../../../apps/vm-agent/probe/attempt.ts';
import { QmpClient } from '../../../apps/vm-agent/qemu/qmp.ts';
import { AGENT_PORT } from '../../../core/compute-node/pod-network.ts';

const [role, json = '', runDirectory = '', probeJson] = process.argv.slice(2);
const network = JSON.parse(json);
const readinessProbe = probeJson && JSON.parse(probeJson);

try {
  if (role === 'init') {
    await setUpNetwork({ network, readinessProbe });
  } else if (role === 'init-0.3') {
    const pod = await readPodInterface('Nat');
    await connectTap(pod.addresses.mtu, natRules(pod, network.mac));
  } else if (role === 'probe') {
    const { addresses } = await readPodInterface(network.mode);
    process.setuid!(1000);
    console.log(await attemptProbe(readinessProbe, new QmpClient(''), addresses.address));
  } else if (role === 'prepare-check') {
    await writeCheck(runDirectory, 'tcg');
  } else {
    // This user may not be able to read the checkout, so the imports run as root.
    process.setuid!(1000);
    const guestNetwork = await openGuestNetwork({ network }, runDirectory);
    const server = createServer((_, response) => response.end('agent'));
    const qemuArguments = networkArguments(
      guestNetwork.netdev,
      newCard(network.mac, guestNetwork.mtu, network.model, guestNetwork.extra),
    );
    server.listen(AGENT_PORT, () => console.log(JSON.stringify({ ...guestNetwork, qemuArguments })));
    process.stdin.resume().on('end', () => server.close(guestNetwork.close));
  }
} catch (error) {
  console.error((error as Error).message);
  process.exitCode = 1;
}
