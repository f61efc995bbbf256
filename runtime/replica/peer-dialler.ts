/** Dials each peer of a member with separate ports by that peer's own URLs. */
import { isLoopback } from '../../base/node';
import { hostsOf, urlsIn } from '../../base/peer-address';
import type { Link, LinkHandler, Network, Protocol } from '../../base/ports/network';
import type { PortUrl } from '../../setup/settings/port-url';

/** By `host:port`, the URLs that it stands for. */
export type FirstUrls = Readonly<Record<string, readonly string[]>>;

/** Addresses come from the member table and from admitted peers, so this is rarely reached. */
const REMEMBERED_MAX = 256;

export interface PeerDiallerParts {
  readonly networks: Readonly<Record<PortUrl['scheme'], Pick<Network, 'dial'>>>;
  /** This member's peer ports. */
  readonly listening: readonly PortUrl[];
  readonly firstUrls?: FirstUrls | undefined;
  readonly ownAddress?: string | undefined;
}

/** A member with several URLs is dialled at one, until that fails. */
export class PeerDialler {
  /** This member's entry in the member table. */
  ownAddress: string;
  readonly #parts: PeerDiallerParts;
  readonly #firstUrls: ReadonlyMap<string, readonly string[]>;
  /** By address, the index of the URL to dial. */
  readonly #next = new Map<string, number>();

  constructor(parts: PeerDiallerParts) {
    this.#parts = parts;
    this.#firstUrls = new Map(Object.entries(parts.firstUrls ?? {}));
    this.ownAddress = parts.ownAddress ?? '';
  }

  /**
   * The scheme of an address without one. If the ports differ, the port that peers dial decides.
   */
  get scheme(): PortUrl['scheme'] {
    const { listening } = this.#parts;
    const [own = ''] = hostsOf(this.ownAddress);
    // Peers on other hosts do not reach a loopback port, whatever its number.
    const dialled = listening.filter(
      ({ address }) => portIn(address) === portIn(own) && (isLoopback(own) || !isLoopback(address)),
    );
    const exact = dialled.filter(({ address }) => address === own);
    const ports = [exact, dialled].find(({ length }) => length > 0) ?? listening;
    return ports.some(({ scheme }) => scheme === 'https') ? 'https' : 'http';
  }

  /** The URLs that an address of the member table stands for. */
  readonly urlsOf = (address: string): readonly string[] => {
    const urls = urlsIn(address);
    if (urls.length > 0) return urls;
    const { listening, ownAddress } = this.#parts;
    // A hello must not send peers to a scheme that this member has given up since its first start.
    const isFormer = address === ownAddress && address !== this.ownAddress;
    const first = (this.#firstUrls.get(address) ?? []).filter(
      (url) => !isFormer || listening.some(({ scheme }) => url.startsWith(`${scheme}:`)),
    );
    return first.length > 0 ? first : [`${this.scheme}://${address}`];
  };

  dial(address: string, protocol: Protocol, handler: LinkHandler): Link {
    const urls = this.urlsOf(address);
    const index = (this.#next.get(address) ?? 0) % urls.length;
    const url = urls[index] ?? '';
    const network = this.#parts.networks[url.startsWith('http:') ? 'http' : 'https'];
    const [host = ''] = hostsOf(url);
    if (urls.length === 1) return network.dial(host, protocol, handler);
    let hasResponded = false;
    return network.dial(host, protocol, {
      onOpen: () => handler.onOpen?.(),
      onDrain: () => handler.onDrain?.(),
      onStale: () => handler.onStale?.(),
      onFrame: (frame) => {
        hasResponded = true;
        handler.onFrame(frame);
      },
      onClose: (reason) => {
        if (this.#next.size >= REMEMBERED_MAX) this.#next.clear();
        if (!hasResponded) this.#next.set(address, index + 1);
        handler.onClose(reason);
      },
    });
  }
}

function portIn(address: string): string {
  return address.slice(address.lastIndexOf(':'));
}
