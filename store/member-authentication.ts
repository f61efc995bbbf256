/** Which members do not have `auth enable` yet, according to their statuses (S51). */

/** What a member says of authentication, once it knows that it is enabled. */
export interface MemberAuthentication {
  /** The member has yet to apply `auth enable`, and rejects clients until then. */
  readonly isMissed: boolean;
  /** The names of the peers that it does not know to have it. */
  readonly unconfirmed: readonly string[];
}

interface Reporter {
  readonly name: string;
  readonly appliedIndex: number;
  readonly authentication?: MemberAuthentication;
}

/** The names of the members that lack it or may. One member's confirmation clears a peer. */
export function membersWithoutAuthentication(statuses: readonly Reporter[]): readonly string[] {
  const missed = statuses.filter((each) => each.authentication?.isMissed === true);
  const enabled = statuses.filter((each) => each.authentication?.isMissed === false);
  const [first = [], ...others] = enabled.map((each) => each.authentication?.unconfirmed ?? []);
  const unconfirmed = first.filter((name) => others.every((names) => names.includes(name)));
  // A peer that is further on is not behind: it has applied `auth disable`.
  const enabledIndex = Math.max(...enabled.map(({ appliedIndex }) => appliedIndex));
  const isAhead = (name: string): boolean =>
    statuses.some((each) => each.name === name && each.appliedIndex >= enabledIndex);
  const names = [...missed.map(({ name }) => name), ...unconfirmed.filter((it) => !isAhead(it))];
  return [...new Set(names)].sort();
}
