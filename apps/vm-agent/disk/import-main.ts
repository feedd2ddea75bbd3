/** The import's own process. It reads an ImportJob from stdin, and prints each ImportEvent as a line of JSON. */
import { json } from 'node:stream/consumers';
import { type Cause, causeOf } from '../../agent-common/failure.ts';
import { type ImageSource, importDisk } from './import.ts';
import { importCdrom } from './import-cdrom.ts';
import type { SourceField } from './import-files.ts';
import type { ImportProgress } from './progress.ts';

export interface ImportJob extends ImageSource {
  field: SourceField;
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
const report = (latest: ImportProgress): void => {
  progress = latest;
};
const { field, directory, image } = job;
const imported = field === 'spec.cdrom' ? importCdrom(directory, image, report) : importDisk(directory, job, report);
await imported.catch((error) => print({ failure: causeOf(error, 'ImportFailed') }));
clearInterval(timer);
