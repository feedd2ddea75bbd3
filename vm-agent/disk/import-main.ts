/** The import's own process. It reads an ImportJob from stdin, and prints each ImportEvent as a line of JSON. */
import { json } from 'node:stream/consumers';
import { type Cause, causeOf } from '../failure.ts';
import { type ImageSource, importDisk } from './import.ts';
import type { ImportProgress } from './progress.ts';

export interface ImportJob extends ImageSource {
  directory: string;
}

export type ImportEvent = { progress: ImportProgress } | { failure: Cause };

const PRINT_MS = 250;

const print = (event: ImportEvent): void => console.log(JSON.stringify(event));

const job = (await json(process.stdin)) as ImportJob;
let progress: ImportProgress | undefined;
const timer = setInterval(() => {
  if (progress) print({ progress });
  progress = undefined;
}, PRINT_MS);
await importDisk(job.directory, job, (latest) => {
  progress = latest;
}).catch((error) => print({ failure: causeOf(error, 'ImportFailed') }));
clearInterval(timer);
