/** Members of `openStore` for its tests. */
import { join } from 'node:path';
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
