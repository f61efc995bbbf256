/**
 * `peers.json` in a member's directory: the members as it last saw them, once they differ from its
 * settings. The state has them too, but a member needs them to replace a corrupt state (S7).
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from '../../base/ports/logger';
import type { MemberAddress } from '../../store/membership';
import { writePrivateFile } from './data-directory';
import { isMember } from './member-file';

const FILE = 'peers.json';

/** The file of one member, whose directory the caller has locked. */
export class KnownPeers {
  /** Empty without a readable file, which the next change replaces. */
  readonly remembered: readonly MemberAddress[];
  readonly #path: string;
  readonly #logger: Logger;
  #saved: string;
  #failed = '';

  constructor(directory: string, configured: readonly MemberAddress[], logger: Logger) {
    this.#path = join(directory, FILE);
    this.#logger = logger;
    this.remembered = readKnownPeers(directory);
    this.#saved = textOf(this.remembered.length > 0 ? this.remembered : configured);
  }

  /** Records the current members. A write that fails is repeated at the next call. */
  update(members: readonly MemberAddress[]): void {
    const text = textOf(members);
    if (members.length === 0 || text === this.#saved) return;
    try {
      writePrivateFile(this.#path, text);
      this.#saved = text;
    } catch (error) {
      if (text !== this.#failed)
        this.#logger.warn('failed to write peers.json', { error: String(error) });
      this.#failed = text;
    }
  }
}

function textOf(members: readonly MemberAddress[]): string {
  const sorted = members.toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1));
  return `${JSON.stringify(sorted, ['memberId', 'name', 'address'], 2)}\n`;
}

/** Writes the file before a member's first start. */
export function writeKnownPeers(directory: string, members: readonly MemberAddress[]): void {
  writePrivateFile(join(directory, FILE), textOf(members));
}

/** Empty without a readable file. */
export function readKnownPeers(directory: string): readonly MemberAddress[] {
  try {
    return (JSON.parse(readFileSync(join(directory, FILE), 'utf8')) as object[]).filter(isMember);
  } catch {
    return [];
  }
}
