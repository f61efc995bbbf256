/** The addresses at which a peer may be, which are dialled in turn until one works (N12). */

export class PeerAddresses {
  /** In the member table. */
  listed: string;
  /** From the peer's last hello. This member's table is outdated if it was down during a move. */
  announced: string | undefined;
  /** From this member's settings. Once another address has worked, it would only delay dials. */
  #configured: string | undefined;
  #turn = 0;

  constructor(listed: string, configured: string | undefined) {
    this.listed = listed;
    this.#configured = configured;
  }

  /** Where the peer is dialled next. */
  get next(): string {
    const all = this.#all();
    return all[this.#turn % all.length] ?? this.listed;
  }

  move(listed: string): void {
    if (listed !== this.listed) this.#turn = 0;
    this.listed = listed;
  }

  onFailed(): void {
    this.#turn += 1;
  }

  onWorked(address: string): void {
    if (address !== this.#configured) this.#configured = undefined;
    this.#turn = Math.max(0, this.#all().indexOf(address));
  }

  #all(): readonly string[] {
    const all = new Set([this.listed, this.announced, this.#configured]);
    return [...all].filter((address) => address !== undefined);
  }
}
