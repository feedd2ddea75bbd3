/** The import's own process. It reads an ImportJob from stdin, and prints the cause of a failure as JSON. */
import { json } from 'node:stream/consumers';
import { causeOf } from '../failure.ts';
import { type ImageSource, importDisk } from './import.ts';

export interface ImportJob extends ImageSource {
  directory: string;
}

const job = (await json(process.stdin)) as ImportJob;
await importDisk(job.directory, job).catch((error) => console.log(JSON.stringify(causeOf(error, 'ImportFailed'))));
