import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** Stands for your job. Its line in the log is an effect outside the store. */
export async function job(tick) {
  appendFileSync('started.log', `${tick} ${process.pid}\n`);
  await sleep(300);
  return process.pid;
}
