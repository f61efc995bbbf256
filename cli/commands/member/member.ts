/** `keelson member`: prints the member list and the results of membership changes. */
import { memberRows } from '../../../admin/member-rows';
import {
  addMember,
  listMembers,
  memberOf,
  moveMember,
  promoteMember,
  removeMember,
} from '../../../admin/members';
import type { StoreOptions } from '../../../setup/settings/options';
import type { MemberInfo, MemberList } from '../../../store';
import { print, printError, printJson, printTable } from '../../output/print';
import { joinInstructions } from './join-instructions';
import { removalNotice } from './removal-notice';

/** A promotion that is waiting prints a notice after this many retries, or about every 5 s. */
const RETRIES_PER_NOTICE = 25;

export interface MemberFlags extends StoreOptions {
  readonly output: 'json' | 'table' | 'text';
}

const COLUMNS = ['id', 'name', 'address', 'role', 'status', 'lag'] as const;

export async function runMemberList(flags: MemberFlags): Promise<void> {
  const rows = memberRows(await listMembers(flags));
  if (flags.output === 'json') printJson(rows);
  else printTable(COLUMNS, rows);
}

/** Adds a learner, and prints how to start it unless `keelson up` will. */
export async function runMemberAdd(
  name: string,
  flags: MemberFlags & { readonly address?: string },
): Promise<void> {
  const added = await addMember(name, flags);
  const { list } = added;
  const { memberId, address } = memberOf(list, name);
  printResult(flags, list, `Added ${name} as a learner: id ${memberId}, address ${address}`);
  if (flags.output === 'json') return;
  for (const line of joinInstructions(name, added, flags)) print(line);
}

/** Promotes a learner to a voter. */
export async function runMemberPromote(
  name: string,
  flags: MemberFlags & { readonly wait?: boolean },
): Promise<void> {
  let retries = 0;
  const list = await promoteMember(name, flags, (reason) => {
    retries += 1;
    if (retries % RETRIES_PER_NOTICE !== 0) return;
    printError(`Still waiting; check that ${name} is running and reachable. ${reason}`);
  });
  printResult(flags, list, `Promoted ${name} to voter (${votersOf(list).length} in total)`);
}

/** Removes a member permanently. */
export async function runMemberRemove(name: string, flags: MemberFlags): Promise<void> {
  const list = await removeMember(name, flags);
  const count = votersOf(list).length;
  printResult(flags, list, `Removed ${name}: ${count} voter${count === 1 ? '' : 's'} left`);
  for (const line of removalNotice(name, flags)) {
    if (flags.output === 'json') printError(line);
    else print(line);
  }
}

/** Updates a member's address. */
export async function runMemberMove(
  name: string,
  flags: MemberFlags & { readonly address: string },
): Promise<void> {
  printResult(
    flags,
    await moveMember(name, flags),
    `Updated the address of ${name} to ${flags.address}`,
  );
}

function printResult(flags: MemberFlags, list: MemberList, text: string): void {
  if (flags.output === 'json') printJson(memberRows(list));
  else print(text);
}

function votersOf({ members }: MemberList): readonly MemberInfo[] {
  return members.filter(({ role }) => role === 'voter');
}
