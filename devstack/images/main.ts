/** npm run image: builds the project's images, and optionally pushes them. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { readVersion } from '../../workers/version.ts';
import { buildBinaries } from '../build.ts';
import { abortOnInterrupt } from '../interruption.ts';
import { buildImage, IMAGE_PREREQUISITES, type ImageDefinition, log, pushImage } from './build.ts';
import { holdfastImage } from './holdfast.ts';
import { temporalImage, temporalProxyImage } from './temporal.ts';
import { vmAgentImage } from './vm-agent.ts';
import { vmRuntimeImage } from './vm-runtime.ts';

/** To add an image, define it in a file of this folder and list it here. */
const IMAGES: ReadonlyMap<string, ImageDefinition> = new Map([
  ['holdfast', holdfastImage],
  ['vm-runtime', vmRuntimeImage],
  ['vm-agent', vmAgentImage],
  ['temporal', temporalImage],
  ['temporal-proxy', temporalProxyImage],
]);
const NAMES = [...IMAGES.keys()];
/** VMs run only on x86-64. */
const DEFAULT_NAMES = process.arch === 'x64' ? NAMES.filter((name) => !name.startsWith('temporal')) : ['holdfast'];
const OUTPUT = resolve(import.meta.dirname, '../../out/images');

const HELP = `Usage: npm run image -- [options] [image...]

Builds images for this machine's architecture as OCI layouts in out/images, without a Docker engine.
Images: ${NAMES.join(', ')} (default: ${DEFAULT_NAMES.join(', ')})

  --push REGISTRY   also push each as REGISTRY/<image>:<tag>, with the credentials of docker login
  --tag TAG         the tag to push (default: ${readVersion()})
  --help            show this text
`;

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { push: { type: 'string' }, tag: { type: 'string', default: readVersion() }, help: { type: 'boolean' } },
  });
  const { push, tag, help } = values;
  if (help) return void process.stdout.write(HELP);
  const unknown = positionals.find((name) => !IMAGES.has(name));
  if (unknown !== undefined) throw new Error(`there is no image "${unknown}", only ${NAMES.join(', ')}`);
  if (!/^\w[\w.-]{0,127}$/.test(tag)) throw new Error(`--tag "${tag}" is not a valid image tag`);
  if (push !== undefined && !/^\w[\w.-]*(:\d+)?(\/[a-z0-9][a-z0-9._-]*)*$/.test(push))
    throw new Error(
      `--push must be a registry with an optional path, such as registry.example.com/games, not "${push}"`,
    );
  const signal = abortOnInterrupt();
  await buildBinaries(push ? ['umoci', 'crane'] : ['umoci'], log, { prerequisites: IMAGE_PREREQUISITES, signal });
  for (const [name, image] of IMAGES) {
    if (!(positionals.length > 0 ? positionals : DEFAULT_NAMES).includes(name)) continue;
    const layout = join(OUTPUT, name);
    log(`building ${name}`);
    await buildImage(image, layout, signal);
    if (push) log(`pushing ${push}/${name}:${tag}`);
    console.log(push ? await pushImage(layout, `${push}/${name}:${tag}`, signal) : layout);
  }
}

main().catch((error: unknown) => {
  log(error instanceof Error ? error.message : String(error));
  process.exitCode = 1;
});
