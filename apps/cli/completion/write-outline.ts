/** Writes the outline into the compiled package, whose folder is the argument. `tools/compile.ts` runs this. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildProgram } from '../command.ts';
import { PREBUILT_OUTLINE, toOutline } from './outline.ts';

writeFileSync(join(process.argv[2] ?? 'dist', PREBUILT_OUTLINE), JSON.stringify(toOutline(await buildProgram())));
