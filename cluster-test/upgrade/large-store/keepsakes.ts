/** Leases, deletions and compacted history that one release leaves, and later ones must keep. */
import type { Test } from 'tap';
import type { StoreClient } from '../../../runtime/store-entry';
import type { Revision } from '../../../store';
import { run, type CommandResult } from '../../launch/kubectl';
import { eventually } from '../../launch/process-cluster';
import type { Identity } from './secure-cluster';

/** The prefix of all keys that are deleted by accident. */
export const DELETED = '/deleted/';

const DELETED_NAMES = ['leased', 'plain'] as const;
const LONG_TTL_SECONDS = 7_200;
/** Long enough to outlast the restart of a member, so that another release ends the lease. */
const SHORT_TTL_SECONDS = 20;

/** What was left in the store at one time. */
export interface Keepsake {
  /** Is part of its keys. */
  readonly name: string;
  readonly leaseId: string;
  readonly deletedRevision: number;
}

/** Who runs `keelson undelete`, with which command, and on which members. */
export interface Undeleter {
  readonly command: string;
  readonly identity: Identity;
  readonly endpoints: readonly string[];
}

/** Leaves a lease that lasts, one that is revoked, one that expires, and deleted keys. */
export async function leaveKeepsake(store: StoreClient, name: string): Promise<Keepsake> {
  // The history's checker needs values that differ, so each is its key.
  const put = (key: string, options: { leaseId?: string } = {}): Promise<unknown> =>
    store.put(key, key, options);
  const putLeased = async (kind: string, ttlSeconds: number): Promise<string> => {
    const { leaseId } = await store.grantLease(ttlSeconds);
    await put(`/leased/${name}/${kind}`, { leaseId });
    return leaseId;
  };
  const leaseId = await putLeased('lasting', LONG_TTL_SECONDS);
  await store.revokeLease(await putLeased('revoked', LONG_TTL_SECONDS));
  await putLeased('expiring', SHORT_TTL_SECONDS);
  await put(`${DELETED}${name}/leased`, { leaseId });
  await put(`${DELETED}${name}/plain`);
  const { revision } = await store.delete({ prefix: `${DELETED}${name}/` });
  return { name, leaseId, deletedRevision: revision };
}

/** Only the lasting lease has a key left, and the deleted keys are gone from ordinary history. */
export async function expectKept(t: Test, store: StoreClient, keepsake: Keepsake): Promise<void> {
  const { name, leaseId, deletedRevision } = keepsake;
  await eventually(`the short lease of ${name} expires`, async () => {
    return (await store.get(`/leased/${name}/expiring`)).keyValue === undefined;
  });
  const { keyValues } = await store.list({ prefix: `/leased/${name}/` });
  t.strictSame(
    keyValues.map((each) => [String(each.key), each.leaseId]),
    [[`/leased/${name}/lasting`, leaseId]],
    `${name}: only the lasting lease has its key`,
  );
  const { ttlSeconds } = await store.keepAliveLease(leaseId);
  t.equal(ttlSeconds, LONG_TTL_SECONDS, `${name}: that lease is renewed`);
  const deleted = { prefix: `${DELETED}${name}/` };
  t.equal((await store.count(deleted)).count, 0, `${name}: the deleted keys stay deleted`);
  await t.rejects(
    store.count(deleted, { revision: (deletedRevision - 1) as Revision }),
    { code: 'STORE_COMPACTED' },
    `${name}: their history stays compacted`,
  );
}

/** Asks `keelson undelete` for its plan for the deleted keys. Nothing is written. */
export function planUndelete(by: Undeleter, keepsake: Keepsake): Promise<CommandResult> {
  const { name, deletedRevision } = keepsake;
  return undelete(by, `--prefix=${DELETED}${name}/`, `--deleted=${deletedRevision}`);
}

/** The start of a plan that restores a keepsake's deleted keys. */
export function planOf({ name }: Keepsake): string {
  const keys = DELETED_NAMES.map((each) => `  ${DELETED}${name}/${each}\n`);
  return `To create: ${keys.length} keys\n${keys.join('')}`;
}

/** The deleted keys are back, with their values and their lease. */
export async function expectRestored(
  t: Test,
  store: StoreClient,
  keepsake: Keepsake,
): Promise<void> {
  const { name, leaseId } = keepsake;
  const prefix = `${DELETED}${name}/`;
  const { keyValues } = await store.list({ prefix });
  t.strictSame(
    keyValues.map((each) => [String(each.key), String(each.value), each.leaseId === leaseId]),
    DELETED_NAMES.map((each) => [prefix + each, prefix + each, each === 'leased']),
    `${name}: the deleted keys are back`,
  );
}

/** Runs `keelson undelete`. */
export function undelete(by: Undeleter, ...flags: readonly string[]): Promise<CommandResult> {
  const { ca, cert, key } = by.identity;
  const access = [
    `--endpoints=${by.endpoints.join()}`,
    `--ca=${ca}`,
    `--cert=${cert}`,
    `--key=${key}`,
  ];
  return run(process.execPath, [by.command, 'undelete', ...access, ...flags], { ms: 300_000 });
}
