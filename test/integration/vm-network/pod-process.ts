/** Runs the network code in a test pod. Usage: pod-process.ts ROLE NETWORK_JSON RUN_DIRECTORY */
import { createServer } from 'node:http';
import { AGENT_PORT } from '../../../core/compute-node/pod-network.ts';
import { openGuestNetwork } from '../../../vm-agent/network/guest-network.ts';
import { natRules } from '../../../vm-agent/network/nat-rules.ts';
import { readPodInterface } from '../../../vm-agent/network/pod-interface.ts';
import { connectTap, setUpNetwork } from '../../../vm-agent/network/setup.ts';
import { writeCheck } from '../../../vm-agent/node/check/prepare.ts';

const [role, json = '', runDirectory = ''] = process.argv.slice(2);
const network = JSON.parse(json);

try {
  if (role === 'init') {
    await setUpNetwork(network);
  } else if (role === 'init-0.3') {
    const pod = await readPodInterface('Nat');
    await connectTap(pod.addresses.mtu, natRules(pod, network.mac));
  } else if (role === 'prepare-check') {
    await writeCheck(runDirectory, 'tcg');
  } else {
    // This user may not be able to read the checkout, so the imports run as root.
    process.setuid!(1000);
    const guestNetwork = await openGuestNetwork({ network }, runDirectory);
    const server = createServer((_, response) => response.end('agent'));
    server.listen(AGENT_PORT, () => console.log(JSON.stringify(guestNetwork)));
    process.stdin.resume().on('end', () => server.close(guestNetwork.close));
  }
} catch (error) {
  console.error((error as Error).message);
  process.exitCode = 1;
}
