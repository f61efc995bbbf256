/** The directories of `openStore` and `startRaftNode`, which a separate program uses. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { builtPath } from '../../../../base/node/package-info';
import type { Release } from '../../release';
import type { Job, LibraryForm } from '../program/job';
import type { Ending } from '../writes';
import { withBackupOfUsers } from './etcd';
import type { Form } from './form';

const PROGRAM = builtPath('cluster-test/upgrade/frozen/program/main.ts');
const EVERY_ENDING: readonly Ending[] = ['stopped', 'killed', 'killed-in-delete'];

/** `openStore` alone, shared, replicated and with users, and `startRaftNode`. */
export const LIBRARIES: readonly Form[] = [
  libraryForm('store', '0.4.0', EVERY_ENDING),
  libraryForm('shared-store', '0.6.0', EVERY_ENDING),
  libraryForm('replicated-store', '0.4.0', EVERY_ENDING),
  libraryForm('store-users', '0.10.0', ['stopped', 'killed']),
  libraryForm('raft', '0.3.0', ['stopped', 'killed']),
];

function libraryForm(form: LibraryForm, since: Release, endings: readonly Ending[]): Form {
  return {
    name: form,
    since,
    endings,
    async write(run) {
      // Only etcd's API manages users, so they come from a backup, as in the manual.
      if (form === 'store-users') {
        await withBackupOfUsers(run, (file) => runProgram({ action: 'restore', file, run }));
      }
      try {
        await runProgram({ action: 'write', form, run });
      } catch (error) {
        const hasKilledItself = (error as { signal?: string }).signal === 'SIGKILL';
        if (run.ending === 'stopped' || !hasKilledItself) throw error;
      }
    },
    async list(opening) {
      return JSON.parse(await runProgram({ action: 'list', form, opening })) as readonly unknown[];
    },
  };
}

async function runProgram(job: Job): Promise<string> {
  const args = [PROGRAM, JSON.stringify(job)];
  const limits = { maxBuffer: Infinity, timeout: 120_000 };
  return (await promisify(execFile)(process.execPath, args, limits)).stdout;
}
