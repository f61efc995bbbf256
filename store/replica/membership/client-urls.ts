/**
 * The names of members with separate ports, and the URLs at which they serve clients. Each member
 * announces its own in the peer handshake, so they are no part of the replicated state.
 * The hints keep the last announcements, so that the list is complete after a restart while a
 * member is down.
 */
import type { MemberRecords } from '../records/member-records';
import type { ReplicaOptions } from '../replica-options';

/** What this member knows of all members' client URLs. */
export class ClientUrls {
  /** Called after a peer has announced something new. */
  onChange: () => void = () => undefined;
  readonly #options: ReplicaOptions;
  /** By member ID. Empty for a member with one port. */
  readonly #announced = new Map<string, readonly string[]>();
  readonly #names = new Map<string, string>();
  readonly #hints: MemberRecords['hints'];

  constructor(options: ReplicaOptions, hints: MemberRecords['hints']) {
    this.#options = options;
    this.#hints = hints;
    const remembered = options.clientUrls && hints.value.clientUrls;
    for (const [key, value] of Object.entries(remembered ?? {})) {
      if (Array.isArray(value)) this.#announced.set(key, value.map(String));
      else if (typeof value === 'string') this.#names.set(key, value);
    }
  }

  /** Undefined for a member with one port. An unknown member is presumed to be like this one. */
  of(memberId: string): readonly string[] | undefined {
    const { config, clientUrls } = this.#options;
    if (memberId === config.memberId) return clientUrls?.();
    const urls = this.#announced.get(memberId);
    if (urls === undefined) return clientUrls && [];
    return urls.length > 0 ? urls : undefined;
  }

  /** The last name that a member announced, or else the one that it had when this one joined. */
  nameOf(memberId: string): string | undefined {
    const { config, clientUrls } = this.#options;
    if (memberId === config.memberId) return config.announcedName;
    const seed = clientUrls && config.peers.find((each) => each.memberId === memberId);
    return this.#names.get(`${memberId}.name`) ?? seed?.name;
  }

  /** Records a peer's handshake. */
  announce(memberId: string, urls: readonly string[], name?: string): void {
    const known = (): string => JSON.stringify([this.of(memberId), this.nameOf(memberId)]);
    const before = known();
    this.#announced.set(memberId, urls);
    if (name !== undefined) this.#names.set(`${memberId}.name`, name);
    if (known() === before) return;
    this.onChange();
    if (this.#options.clientUrls === undefined) return;
    const clientUrls = Object.fromEntries<unknown>([...this.#announced, ...this.#names]);
    this.#hints.note({ clientUrls });
  }
}
