/**
 * Adds the remedy to a failure that the file system or Node's permission model has caused. It reads
 * the message, because codes and paths do not survive LevelDB, a thread or a wrapping error.
 */
import { fsyncSync, statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname } from 'node:path';
import { quoteForShell } from '../../encoding/shell';
import { describeWithCauses } from '../../thrown';
import { systemCode } from '../errors';

/** As Node.js and LevelDB report a denied file. */
const DENIED_PATHS = [
  /EACCES: permission denied, \w+ '([^']+)'/,
  /IO error: (?:lock )?(.+?): Permission denied/,
];
const RESTRICTED = /Access to this API has been restricted|loading addons is disabled/;
const SYNC_DISABLED = /sync API is disabled when Permission Model/;

const GRANTS_REMEDY =
  "Under Node's permission model, keelson needs --allow-fs-read and --allow-fs-write for its " +
  'files, --allow-addons, --allow-worker, --allow-child-process and --allow-net.';
const SYNC_REMEDY =
  'No grant allows it, so writes would not be durable. Run this without --permission, ' +
  'also in NODE_OPTIONS.';

/** No process has this many descriptors, so a sync of it that is allowed fails with `EBADF`. */
const UNUSED_DESCRIPTOR = 2 ** 31 - 1;

/** Throws if this thread may not sync files. Call it before the first write. */
export function requireSync(): void {
  const denial = syncDenial();
  if (denial !== undefined) throw explainDenial(denial);
}

/** False under Node's permission model, which spares worker threads. */
export function maySync(): boolean {
  return syncDenial() === undefined;
}

/** Appends the remedy to the message of a denial. The error keeps its class and its code. */
export function explainDenial<Thrown>(error: Thrown): Thrown {
  if (!Error.isError(error)) return error;
  const { message, stack } = error;
  const remedy = remedyFor(describeWithCauses(error));
  if (remedy === undefined || message.includes(remedy)) return error;
  const explained = `${message.replace(/[.\s]*$/, '')}. ${remedy}`;
  // Unlike an assignment, this does not throw for a frozen error.
  Reflect.set(error, 'message', explained);
  Reflect.set(
    error,
    'stack',
    stack?.replace(message, () => explained),
  );
  return error;
}

/** {@link explainDenial} for `catch`. */
export function throwExplained(error: unknown): never {
  throw explainDenial(error);
}

function remedyFor(text: string): string | undefined {
  if (SYNC_DISABLED.test(text)) return SYNC_REMEDY;
  if (RESTRICTED.test(text)) return GRANTS_REMEDY;
  const path = DENIED_PATHS.map((pattern) => pattern.exec(text)?.[1]).find(Boolean);
  const uid = process.geteuid?.();
  return path === undefined || uid === undefined ? undefined : fileRemedy(path, uid);
}

function fileRemedy(path: string, uid: number): string {
  const user = `This process runs as ${describeUser(uid)}`;
  const found = nearestEntry(path);
  if (found === undefined) return `${user}. Give that user access to ${path}.`;
  const quoted = quoteForShell(found.path);
  if (found.uid === uid) {
    return `${user}, who owns ${found.path}. Correct its mode, as with chmod u+rwX ${quoted}.`;
  }
  return (
    `${user}, but ${found.path} belongs to uid ${found.uid}. Run it as the owner, choose another ` +
    `path, or give uid ${uid} access, as with chown -R on keelson's own directory.`
  );
}

/** The path itself, or else the directory above in which it cannot be found or created. */
function nearestEntry(path: string): { readonly path: string; readonly uid: number } | undefined {
  try {
    return { path, uid: statSync(path).uid };
  } catch {
    return dirname(path) === path ? undefined : nearestEntry(dirname(path));
  }
}

function describeUser(uid: number): string {
  try {
    return `${userInfo().username} (uid ${uid})`;
  } catch {
    // A container's user often has no name.
    return `uid ${uid}`;
  }
}

function syncDenial(): Error | undefined {
  if ((process as Partial<NodeJS.Process>).permission === undefined) return undefined;
  try {
    fsyncSync(UNUSED_DESCRIPTOR);
  } catch (error) {
    if (systemCode(error) === 'ERR_ACCESS_DENIED') return error as Error;
  }
  return undefined;
}
