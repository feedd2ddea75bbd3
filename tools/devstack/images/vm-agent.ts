/** The image of the VM agent and the node agent: Node, the compiled vm-agent folder and the programs that it runs. */
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { NETWORK_PACKAGES, NETWORK_PROGRAMS } from '../../../apps/vm-agent/network/packages.ts';
import { AGENT_COMMAND } from '../../../core/compute-node/pod/layout.ts';
import { readVersion } from '../../../workers/version.ts';
import { x86 } from '../prerequisites.ts';
import { run } from '../run.ts';
import type { ImageDefinition } from './build.ts';
import { addDebianPrograms, LIBRARIES, type ProgramSelection } from './debian-programs.ts';
import { addHoldfastLicense } from './licenses.ts';
import { NODE_LIBRARIES, withNode } from './node.ts';
import { addRestic } from './restic.ts';

const CHECKOUT = join(import.meta.dirname, '..', '..', '..');
const SCRIPTS = ['apps/vm-agent/scripts/copy-container-disk.sh', 'apps/vm-agent/scripts/check-guest.sh'];
const CODE_DIRECTORY = '/opt/holdfast';

const PROGRAMS: ProgramSelection = {
  packages: [...NODE_LIBRARIES, 'qemu-utils', 'util-linux', 'xz-utils', ...NETWORK_PACKAGES],
  programs: ['qemu-img', 'flock', 'fallocate', 'xz', ...NETWORK_PROGRAMS],
  files: [`${LIBRARIES}/gconv/{IBM850.so,gconv-modules,gconv-modules.d/*}`, 'etc/protocols'],
};

/** The agent is mostly idle, so it trades speed for memory: no optimizing compilers, and a small young generation. */
const NODE_FLAGS = '--max-semi-space-size=1 --no-opt --no-maglev --no-sparkplug --v8-pool-size=1';

/** A restic pod copies whole disks, so it needs the speed. */
const ENTRYPOINT_SCRIPT = `#!/bin/sh
if [ "$1" = restic-task ]; then flags=; else flags='${NODE_FLAGS}'; fi
exec node $flags ${CODE_DIRECTORY}/apps/vm-agent/main.js "$@"
`;

export const vmAgentImage: ImageDefinition = {
  architectures: ['amd64'],
  prerequisites: [x86('the image vm-agent')],
  async addFiles(root, signal, architecture) {
    const addPrograms = (node: string): Promise<void> =>
      addDebianPrograms(root, { ...PROGRAMS, programs: [node, ...PROGRAMS.programs] }, signal);
    await withNode(root, architecture, addPrograms, signal);
    addHoldfastLicense(root);
    await addRestic(root, architecture, signal);
    // restic gets Node's certificate authorities, so that backups and image downloads trust the same servers.
    mkdirSync(join(root, 'etc/ssl/certs'), { recursive: true });
    writeFileSync(join(root, 'etc/ssl/certs/ca-certificates.crt'), `${rootCertificates.join('\n')}\n`);
    // Stripping types at run time would keep the TypeScript parser in every agent's memory.
    const code = join(root, CODE_DIRECTORY);
    const compile = ['node_modules/.bin/tsc', '-p', 'apps/vm-agent/tsconfig.build.json', '--outDir', code];
    await run(process.execPath, compile, { cwd: CHECKOUT, signal });
    for (const file of SCRIPTS) cpSync(join(CHECKOUT, file), join(code, file));
    writeFileSync(join(code, 'package.json'), '{"type":"module"}\n');
    writeFileSync(join(root, AGENT_COMMAND), ENTRYPOINT_SCRIPT, { mode: 0o755 });
  },
  entrypoint: [AGENT_COMMAND],
  labels: { 'org.opencontainers.image.title': 'vm-agent', 'org.opencontainers.image.version': readVersion() },
};
