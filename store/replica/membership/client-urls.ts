/**
 * The names of members with separate ports, and the URLs at which they serve clients. Each member
 * announces its own in the peer handshake, so they are no part of the replicated state.
 * `client-urls.json` keeps the last announcements, so that the list is complete after a restart
 * while a member is down. It has the URLs under a member's ID, and the name under `ID.name`.
 */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { ReplicaOptions } from '../replica-options';

const FILE = 'client-urls.json';

/** What this member knows of all members' client URLs. */
export class ClientUrls {
  /** Called after a peer has announced something new. */
  onChange: () => void = () => undefined;
  readonly #options: ReplicaOptions;
  /** By member ID. Empty for a member with one port. */
  readonly #announced = new Map<string, readonly string[]>();
  readonly #names = new Map<string, string>();
  #saved: Promise<void> = Promise.resolve();

  private constructor(options: ReplicaOptions) {
    this.#options = options;
  }

  /** An unreadable file is ignored, since the peers announce their URLs again. */
  static async open(options: ReplicaOptions): Promise<ClientUrls> {
    const urls = new ClientUrls(options);
    const bytes = options.clientUrls && (await options.disk.readFile(FILE));
    for (const [key, value] of entriesOf(bytes)) {
      if (Array.isArray(value)) urls.#announced.set(key, value.map(String));
      else if (typeof value === 'string') urls.#names.set(key, value);
    }
    return urls;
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
    const { clientUrls, disk, logger } = this.#options;
    this.onChange();
    if (clientUrls === undefined) return;
    const text = `${JSON.stringify(Object.fromEntries<unknown>([...this.#announced, ...this.#names]), undefined, 2)}\n`;
    this.#saved = this.#saved
      .then(() => disk.replaceFile(FILE, utf8(text)))
      .catch((error: unknown) => logger?.warn(`failed to write ${FILE}`, { error: String(error) }));
  }

  /** Resolves when the file is written. */
  saved(): Promise<void> {
    return this.#saved;
  }
}

function entriesOf(bytes: Uint8Array | undefined): readonly [string, unknown][] {
  try {
    return bytes === undefined ? [] : Object.entries(JSON.parse(fromUtf8(bytes)) as object);
  } catch {
    return [];
  }
}
