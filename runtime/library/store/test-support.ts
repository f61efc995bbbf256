/** Members of `openStore` for its tests. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { createAuthority, issueCertificate } from '../../../base/node';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import type { RaftTls } from '../raft/create-network';
import type { DurableOptions } from './open-options';

/** A free loopback address for each id. */
export async function freeMembers(...ids: readonly string[]): Promise<Record<string, string>> {
  const members: Record<string, string> = {};
  for (const id of ids) {
    members[id] = await reserveAddress();
  }
  return members;
}

/** The options of the member `id`, whose directory is below `root`. */
export function memberOptions(
  root: string,
  id: string,
  members: Readonly<Record<string, string>>,
): DurableOptions {
  return { directory: join(root, id), id, members, bootstrap: true, logger: nullLogger };
}

/** A CA of the test's own. The result issues the option `tls` for a member or a client. */
export async function newIssuer(): Promise<(name: string, isMember?: boolean) => Promise<RaftTls>> {
  const validity = { validDays: 1, nowMs: Date.now() };
  const ca = await createAuthority({ commonName: 'test', ...validity });
  return async (name, isMember = true) => {
    const { certificate: cert, key } = await issueCertificate(ca, {
      ...validity,
      commonName: name,
      organizations: [],
      dnsNames: isMember ? [name, 'store'] : [name],
      ipAddresses: [],
      usages: ['server', 'client'],
    });
    return { ca: ca.certificate, cert, key };
  };
}

/** A logger that keeps its warnings, each with the values of its fields. */
export function warningLog(): { readonly lines: string[]; readonly logger: Logger } {
  const lines: string[] = [];
  const warn: Logger['warn'] = (message, fields = {}) =>
    void lines.push([message, ...Object.values(fields)].join(' '));
  return { lines, logger: { ...nullLogger, warn } };
}

/** Evaluates each message with `store` in scope, and sends the result back. */
const SERVICE = `
  const opened = require('keelson/store').openStore(JSON.parse(process.argv[1]));
  process.on('disconnect', () => process.exit());
  process.on('message', async (code) => {
    const store = await opened;
    await store.ready();
    process.send({ value: await eval('(async () => ' + code + ')()') });
  });`;

interface Service {
  readonly pid: number;
  readonly ask: <T>(code: string) => Promise<T>;
  readonly kill: () => Promise<void>;
}

/** A program with a store open, which the test can kill. */
export function startService(t: Test, options: DurableOptions): Service {
  const args = ['-e', SERVICE, JSON.stringify({ ...options, logger: undefined })];
  const child = spawn(process.execPath, args, {
    cwd: packageRoot(),
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const exited = once(child, 'exit');
  const kill = async () => {
    child.kill('SIGKILL');
    await exited;
  };
  t.teardown(kill);
  const ask = async <T>(code: string): Promise<T> => {
    child.send(code);
    const died = exited.then(() => Promise.reject(new Error(`exited during ${code}`)));
    const [{ value }] = (await Promise.race([once(child, 'message'), died])) as [{ value: T }];
    return value;
  };
  return { ask, kill, pid: child.pid ?? 0 };
}

/** The process of the member that has locked a directory. */
export function memberIn(directory: string): number {
  const [, pid] = /through process (\d+)/.exec(readFileSync(join(directory, 'lock'), 'utf8')) ?? [];
  if (pid === undefined) throw new Error(`No member has a process of its own in ${directory}`);
  return Number(pid);
}

/** Lets this process pass for a packaged program, whose members run in threads, until undone. */
export function asPackagedProgram(): () => void {
  Reflect.set(process, 'pkg', {});
  return () => void Reflect.deleteProperty(process, 'pkg');
}
