/**
 * Authorizes commands (S51). Apply checks, using only replicated state (S2). The member that
 * receives a request checks too, to keep doomed commands out of the log. The check covers both
 * branches, nested transactions, previous values, and the keys attached to an affected lease.
 */
import { NO_ID } from '../../base/encoding/hex-id';
import {
  authRefused,
  refusedAsAdmin,
  rightsOf,
  type AuthRefusal,
  type AuthTable,
  type Caller,
  type Rights,
} from '../auth';
import type { StoreError } from '../errors';
import type { Operation, Txn } from '../kv';
import type { CommandBody } from './command';

type AskedCommand = CommandBody & { readonly caller?: Caller | undefined };
type Put = Extract<Operation, { readonly kind: 'put' }>;
/** The keys attached to a lease. */
type KeysOfLease = (leaseId: string) => readonly Uint8Array[];

/** The error for a command that its caller may not run; undefined if it is allowed. */
export function refusedByRights(
  auth: AuthTable,
  command: AskedCommand,
  keysOfLease: KeysOfLease,
): StoreError | undefined {
  const { caller } = command;
  if (!auth.isEnabled || caller === undefined) return undefined;
  const reason = refusalOf(auth, caller, command, keysOfLease);
  return reason && authRefused(reason, `user "${caller.user}"`);
}

function refusalOf(
  auth: AuthTable,
  caller: Caller,
  command: CommandBody,
  keysOfLease: KeysOfLease,
): AuthRefusal | undefined {
  switch (command.kind) {
    case 'put':
    case 'deleteRange':
    case 'txn':
    case 'leaseGrant':
    case 'leaseRevoke': {
      const rights = rightsOf(auth, caller);
      if (typeof rights === 'string') return rights;
      return mayDo(rights, command, keysOfLease) ? undefined : 'permissionDenied';
    }
    default:
      return refusedAsAdmin(auth, caller);
  }
}

function mayDo(
  rights: Rights,
  command: Extract<CommandBody, { kind: Operation['kind'] | 'leaseGrant' | 'leaseRevoke' }>,
  keysOfLease: KeysOfLease,
): boolean {
  if (rights.isRoot || command.kind === 'leaseGrant') return true;
  if (command.kind === 'leaseRevoke') return mayEnd(rights, command.leaseId, keysOfLease);
  return mayOperate(rights, command, keysOfLease);
}

/**
 * Whether the permissions cover every branch of a transaction. Without `keysOfLease`, keys attached
 * to leases are not checked.
 */
export function mayTxn(rights: Rights, txn: Txn, keysOfLease: KeysOfLease = () => []): boolean {
  return (
    txn.compare.every(({ range }) => rights.mayRead(range)) &&
    [...txn.success, ...txn.failure].every((each) => mayOperate(rights, each, keysOfLease))
  );
}

function mayOperate(rights: Rights, operation: Operation, keysOfLease: KeysOfLease): boolean {
  switch (operation.kind) {
    case 'put':
      return mayPut(rights, operation, keysOfLease);
    case 'deleteRange': {
      const { range, withPrevious } = operation;
      return rights.mayWrite(range) && (!withPrevious || rights.mayRead(range));
    }
    case 'range':
      return rights.mayRead(operation.range);
    case 'txn':
      return mayTxn(rights, operation.txn, keysOfLease);
  }
}

/** Attaching a key to a lease requires permission to revoke the lease. */
function mayPut(rights: Rights, put: Put, keysOfLease: KeysOfLease): boolean {
  const { key, withPrevious, leaseId } = put;
  return (
    rights.mayWrite({ key }) &&
    (!withPrevious || rights.mayRead({ key })) &&
    (leaseId === NO_ID || mayEnd(rights, leaseId, keysOfLease))
  );
}

/** Revoking a lease deletes its keys, so it requires write access to all of them. */
function mayEnd(rights: Rights, leaseId: string, keysOfLease: KeysOfLease): boolean {
  return keysOfLease(leaseId).every((key) => rights.mayWrite({ key }));
}
