/**
 * Keeps apart members that began with different states, although they run the same program (R97).
 *
 * Each founder restores its own initial state. If that reaches one object twice, 0.3.0 makes two
 * copies, and later releases keep one object. A directory stays as its first release made it, so
 * each member announces which kind it has, and rejects a peer of the other kind. That also stops a
 * member of 0.3.0 from serving, which would ignore any report.
 */
import { NO_ID } from '../../base/encoding/hex-id';
import type { Hello, StateCheck } from '../transport';
import { findSharing, type Sharing } from './json-like';
import type { InitialSharing } from './member-table';
import type { EmbeddedOptions } from './options';
import type { ProgramMachine } from './program-machine';
import { decodeState, formatOf } from './state-codec';
import { isJsonLike } from './value-codec';
import { REPORTS_OUTCOMES } from './versions';

const TAGS = { separate: 1, kept: 2 } as const;
/** It travels in a close frame, which holds 120 bytes. */
const OBJECTION = 'the initial state has a shared reference on one member, and copies on the other';
const REMEDY = 'remove the members of the minority, and add new ones with "join: true"';

/** Examines a founder's first snapshot. `programState` may throw. */
export function initialSharing(saved: Uint8Array, programState: () => unknown): InitialSharing {
  const kept = formatOf(saved) === 2 ? sharingOf(decodeState(saved)) : undefined;
  // Only the program's own state shows what is frozen, and what JSON has copied.
  const own = programSharing(programState);
  const part = (kept ?? own)?.description;
  return { isKept: kept !== undefined, part, isConstant: own?.isConstant };
}

/** For a directory whose snapshots, made by 0.3.0 or 0.4.0, do not record its kind. */
export function warnOfUnknownSharing({ machine, logger }: EmbeddedOptions): void {
  const own = programSharing(() => machine.snapshot());
  if (own === undefined) return;
  logger.warn(
    'the initial state has a shared reference: if only some founders ran 0.3.0, compare the ' +
      "members' states",
    { part: own.description },
  );
}

function programSharing(programState: () => unknown): Sharing | undefined {
  try {
    return sharingOf(programState());
  } catch {
    // A restart must not depend on `snapshot` working before `restore`.
    return undefined;
  }
}

/** 0.3.0 rejects any state that is not like JSON, so such a state has only one meaning. */
function sharingOf(state: unknown): Sharing | undefined {
  return isJsonLike(state) ? findSharing(state) : undefined;
}

/** Warns of a shared reference in the initial state, and compares its fate with each peer's. */
export class SharingCheck implements StateCheck {
  readonly #machine: ProgramMachine;
  readonly #logger: EmbeddedOptions['logger'];
  readonly #reported = new Set<string>();

  constructor(machine: ProgramMachine, { logger }: EmbeddedOptions) {
    this.#machine = machine;
    this.#logger = logger;
    const { sharing } = machine.table;
    if (sharing?.part === undefined || machine.applied().index > 0) return;
    logger.warn(
      'the initial state has a shared reference, which 0.3.0 copies and later releases keep',
      {
        part: sharing.part,
        here: sharing.isKept ? 'kept' : 'copied',
      },
    );
  }

  tag(): number | undefined {
    const { sharing } = this.#machine.table;
    if (sharing?.isConstant === true) return undefined;
    return sharing && (sharing.isKept ? TAGS.kept : TAGS.separate);
  }

  objection(hello: Hello): string | undefined {
    const part = this.#machine.table.sharing?.part;
    const own = this.tag();
    const other = hello.stateTag ?? (part === undefined ? own : this.#presumedTag(hello));
    if (own === undefined || other === own) return undefined;
    const fields = { peer: hello.memberId, part };
    const key = `${hello.memberId} ${other}`;
    const isNews = !this.#reported.has(key);
    this.#reported.add(key);
    if (other === undefined) {
      const message = 'a peer cannot tell whether it kept a shared reference of the initial state';
      if (isNews) this.#logger.warn(`${message}: compare their states`, fields);
      return undefined;
    }
    if (isNews) this.#logger.error(`rejected a peer: ${OBJECTION}`, { ...fields, remedy: REMEDY });
    return OBJECTION;
  }

  /** For a peer that announces nothing. Undefined if it may be of either kind. */
  #presumedTag({ memberId, storeSchemaMax = 0, incarnation }: Hello): number | undefined {
    const { table, snapshots } = this.#machine;
    const member = table.members.get(memberId);
    // A later member starts from the leader's snapshot.
    if (member !== undefined && !table.founders.includes(member.name)) return this.tag();
    if (storeSchemaMax < REPORTS_OUTCOMES) {
      // Once no reference is shared any more, a known founder may have gone back to 0.3.0.
      const isKnown = member !== undefined && member.logId !== NO_ID;
      const mayHaveGoneBack = isKnown && snapshots.durable.format === 1;
      return this.tag() === TAGS.kept && mayHaveGoneBack ? undefined : TAGS.separate;
    }
    if (member === undefined) return this.tag();
    // At its first start, 0.4.0 has made the directory itself. With `holdFormat` it made copies.
    if (incarnation > 1) return undefined;
    return storeSchemaMax === REPORTS_OUTCOMES ? TAGS.separate : TAGS.kept;
  }
}
