/**
 * Retires the TLS links that a process dialled when its certificates change. The dialler does this,
 * because only it can open a replacement first, so a CA rotation loses no frame:
 *
 *   own certificate replaced   the owner redials before servers stop trusting the old one
 *   server's CA removed        the owner redials, and the link is closed after a grace period
 *   server's own expired       the same, since the server may have a renewed certificate
 */
import type { TLSSocket } from 'node:tls';
import type { Link, LinkHandler } from '../../ports/network';
import {
  certificatesIn,
  leadsTo,
  onCertificateExpiry,
  peerChainOf,
  type PeerChain,
} from '../../tls';
import type { TlsIdentity } from './https-server';
import { CLOSE } from './ws-link';

/** For requests in flight; an API server waits 4.5 s for the store. */
const GRACE_MS = 5_000;

type Closable = Pick<Link, 'close'>;

interface Dialled {
  readonly link: Closable;
  readonly handler: Pick<LinkHandler, 'onStale'>;
  /** The certificates that were in use when the link was dialled. */
  readonly identity: Partial<TlsIdentity>;
}

/** The open, dialled links of one network, or the connections of an HTTP/2 client. */
export class DialledLinks {
  readonly #links = new Map<Closable, Dialled & { readonly chain: PeerChain }>();
  #replaced: Partial<TlsIdentity> | undefined;

  /** Call this just before the link opens. */
  add(dialled: Dialled, socket: TLSSocket): void {
    const { link, identity } = dialled;
    this.#links.set(link, { ...dialled, chain: peerChainOf(socket) });
    // The certificates may have changed during the handshake.
    if ((this.#replaced ?? identity) !== identity) queueMicrotask(() => this.#check(link));
    onCertificateExpiry(socket, () => {
      queueMicrotask(() => this.#retire(link, "the server's certificate has expired"));
    });
  }

  delete(link: Closable): void {
    this.#links.delete(link);
  }

  replaceIdentity(identity: Partial<TlsIdentity>): void {
    this.#replaced = identity;
    for (const link of [...this.#links.keys()]) this.#check(link);
  }

  #check(link: Closable): void {
    const dialled = this.#links.get(link);
    if (dialled === undefined || this.#replaced === undefined) return;
    const { certificate, authority } = this.#replaced;
    const isTrusted =
      authority === dialled.identity.authority ||
      leadsTo(dialled.chain, certificatesIn(authority ?? ''), Date.now());
    if (!isTrusted) this.#retire(link, "the server's CA is no longer trusted");
    else if (certificate !== dialled.identity.certificate) dialled.handler.onStale?.();
  }

  #retire(link: Closable, reason: string): void {
    setTimeout(() => link.close(CLOSE.refused, reason), GRACE_MS).unref();
    this.#links.get(link)?.handler.onStale?.();
  }
}
