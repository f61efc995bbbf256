/** A user's program on any build's libraries. It is a process, so that it can be killed. */
import type { Job } from './job';
import { listRaft, writeRaft } from './raft';
import { listStore, restoreMembers, writeStore } from './store';

async function main(job: Job): Promise<void> {
  if (job.action === 'restore') return restoreMembers(job.file, job.run);
  if (job.action === 'write') {
    await (job.form === 'raft' ? writeRaft(job.run) : writeStore(job.form, job.run));
    return;
  }
  const listing = job.form === 'raft' ? listRaft(job.opening) : listStore(job.form, job.opening);
  console.log(JSON.stringify(await listing));
}

main(JSON.parse(process.argv[2] ?? '') as Job).catch((error: unknown) => {
  console.error(error);
  process.exit(1);
});
