/** npm run image: builds the project's images, and optionally pushes them. */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { readVersion } from '../../workers/version.ts';
import { buildBinaries } from '../build.ts';
import { abortOnInterrupt } from '../interruption.ts';
import { HOST_ARCHITECTURE, platformOf } from './architecture.ts';
import { log, prerequisitesOf } from './build.ts';
import { IMAGE_NAMES, parsePlatforms, RELEASED_NAMES, selectImages } from './catalog.ts';
import { buildPlatforms, isRegistry, pushPlatforms } from './platforms.ts';

const OUTPUT = resolve(import.meta.dirname, '../../out/images');

const HELP = `Usage: npm run image -- [options] [image...]

Builds images as OCI layouts in out/images, without a Docker engine.
Images: ${IMAGE_NAMES.join(', ')} (default: ${RELEASED_NAMES.join(', ')})

  --platform LIST   linux/amd64, linux/arm64, or both with a comma (default: ${platformOf(HOST_ARCHITECTURE)});
                    only holdfast can be built for another machine, and the VM images exist only for linux/amd64
  --push REGISTRY   also push each as REGISTRY/<image>:<tag>, with the credentials of docker login
  --tag TAG         the tag to push (default: ${readVersion()})
  --help            show this text
`;

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      platform: { type: 'string', default: platformOf(HOST_ARCHITECTURE) },
      push: { type: 'string' },
      tag: { type: 'string', default: readVersion() },
      help: { type: 'boolean' },
    },
  });
  const { platform, push, tag, help } = values;
  if (help) return void process.stdout.write(HELP);
  const images = selectImages(positionals, parsePlatforms(platform));
  if (!/^\w[\w.-]{0,127}$/.test(tag)) throw new Error(`--tag "${tag}" is not a valid image tag`);
  if (push !== undefined && !isRegistry(push))
    throw new Error(
      `--push must be a registry with an optional path, such as registry.example.com/games, not "${push}"`,
    );
  const signal = abortOnInterrupt();
  const prerequisites = prerequisitesOf(images.map(({ definition }) => definition));
  await buildBinaries(push ? ['umoci', 'crane'] : ['umoci'], log, { prerequisites, signal });
  for (const image of images) {
    const built = await buildPlatforms(image, OUTPUT, signal);
    if (push) console.log(await pushPlatforms(built, `${push}/${image.name}`, tag, signal));
    else for (const { layout } of built) console.log(layout);
  }
}

main().catch((error: unknown) => {
  log(error instanceof Error ? error.message : String(error));
  process.exitCode = 1;
});
