/** `keelson up --detach`: runs the same command line in a new session and reports its start. */
import type { SpawnOptions } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { spawn } from '../../../base/node/process/child-process';
import { CommandError } from '../../../base/failure';
import { serverArguments, serverVariables } from '../../../base/node/process/inheritance';
import { withoutInherited } from '../../../base/node/process/inherited-descriptors';
import { dataPaths, makeDataDirectory } from '../../../setup/data-dir/data-directory';
import { print } from '../../output/print';

const DETACHED_VARIABLE = 'KEELSON_DETACHED';
const STANDARD_INPUT = /^(--manifests=)?(-|\/dev\/stdin)$/;
/** Matches a path that names a file descriptor, as a shell's `<(command)` produces. */
const NAMED_DESCRIPTOR = /\/(?:dev|proc\/self)\/fd\/(\d+)/g;

type StartEvent =
  | { readonly kind: 'line'; readonly line: string }
  | { readonly kind: 'failed'; readonly message: string }
  | { readonly kind: 'ready' };

/** Whether this is the background process. */
export function isDetached(): boolean {
  return process.env[DETACHED_VARIABLE] !== undefined;
}

/** Reports to the command that started this background process, if it is still waiting. */
export function reportStart(event: StartEvent): void {
  if (isDetached() && process.connected) process.send?.(event, undefined, {}, () => undefined);
}

/** Resolves when the background process is ready; rejects once it has exited. */
export function startDetached(
  dataDir: string,
  args = process.argv.slice(2),
  show: (line: string) => void = print,
  { cwd, env = process.env }: Pick<SpawnOptions, 'cwd' | 'env'> = {},
): Promise<void> {
  const paths = dataPaths(dataDir);
  makeDataDirectory(paths);
  const logFile = join(paths.logs, 'up.log');
  const log = openSync(logFile, 'a', 0o600);
  const readsInput = args.some((argument) => STANDARD_INPUT.test(argument));
  const words = [...serverArguments(), ...args];
  const childEnv = { ...serverVariables(env), [DETACHED_VARIABLE]: '1' };
  const child = withoutInherited(
    [readsInput ? 'inherit' : 'ignore', log, log, 'ipc'] as const,
    (stdio) => spawn(process.execPath, words, { detached: true, cwd, env: childEnv, stdio }),
    [...args.join(' ').matchAll(NAMED_DESCRIPTOR)].map(([, number]) => Number(number)),
  );
  closeSync(log);
  let failure = `The cluster stopped before it was ready; see ${logFile}.`;
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', () => reject(new CommandError(failure)));
    child.on('message', (event: StartEvent) => {
      if (event.kind === 'line') show(event.line);
      else if (event.kind === 'failed') failure = event.message;
      else {
        child.disconnect();
        child.unref();
        resolve();
      }
    });
  });
}
