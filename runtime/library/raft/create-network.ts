/** The WebSocket network for programs, which by default keeps plaintext to one user on loopback. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import {
  BOOLEAN,
  checkFields,
  isOptions,
  STRING,
  type Rule,
} from '../../../base/arguments/check-fields';
import { isLoopback, parseAddress } from '../../../base/node/network/address';
import type { ConnectionLimit } from '../../../base/node/network/connection-limit';
import type { TlsIdentity } from '../../../base/node/network/https-server';
import { loadWsNetwork } from '../../../base/node/network/load-ws-network';
import type { Logger } from '../../../base/ports/logger';
import type { Network } from '../../../base/ports/network';

/** For mutual TLS. Each is PEM text, not a path. */
export interface RaftTls {
  /** The CA that signed the certificates of all members. */
  readonly ca: string | Uint8Array;
  readonly cert: string | Uint8Array;
  readonly key: string | Uint8Array;
}

export interface NetworkOptions {
  /** The cluster's name, which with TLS must be a DNS name of every certificate. Default `raft`. */
  readonly cluster?: string | undefined;
  /** Encrypts and authenticates the connections between members. */
  readonly tls?: RaftTls | undefined;
  /**
   * Allows plaintext beyond loopback, and with other local users. Anyone who can connect can then
   * act as a member.
   */
  readonly insecurePlaintext?: boolean | undefined;
  /** `host:port` to bind in place of the member's own address, as behind NAT. */
  readonly listen?: string | undefined;
}

/**
 * What a network that listens takes from its member.
 *
 * @internal
 */
export interface ListenerParts {
  readonly connections?: ConnectionLimit;
  readonly logger?: Pick<Logger, 'warn' | 'error'>;
}

const OTHER_USERS_REMEDY = 'give the members "tls" or "insecurePlaintext"';

export const DEFAULT_CLUSTER = 'raft';

/** A name that a certificate can carry. Lower case, because peers compare names exactly. */
export const NAME: Rule = {
  expected: 'a name of lower-case letters, digits, "-" and "."',
  accepts: (value) =>
    typeof value === 'string' && /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/.test(value),
};

/** An address that peers can dial. */
export const ADDRESS: Rule = {
  expected: '"host:port" with a port from 1 to 65535',
  accepts: (value) =>
    typeof value === 'string' &&
    (parseAddress(value)?.port ?? 0) > 0 &&
    !/[/?#@]/.test(value) &&
    URL.canParse(`ws://${value}/`),
};

export const NETWORK_RULES: Readonly<Record<keyof NetworkOptions, Rule>> = {
  cluster: NAME,
  tls: { expected: 'an object with ca, cert and key', accepts: isOptions },
  insecurePlaintext: BOOLEAN,
  listen: ADDRESS,
};

/** The Node.js implementation of `Network`: WebSockets, over mutual TLS 1.3 if `tls` is set. */
export function createNetwork(options: NetworkOptions = {}): Network {
  checkFields('createNetwork', options, NETWORK_RULES);
  return openNetwork('createNetwork', options, []);
}

/**
 * For options that passed {@link NETWORK_RULES}. The certificate must have `names` too.
 *
 * @internal Its declaration would make users install the types of Node.js and `ws`.
 */
export function openNetwork(
  caller: string,
  options: NetworkOptions,
  names: readonly string[],
  { connections, logger }: ListenerParts = {},
): Network {
  const { tls, cluster: peerName = DEFAULT_CLUSTER, listen: listenAddress } = options;
  if (tls !== undefined) {
    if (options.insecurePlaintext === true) {
      throw new TypeError(`${caller}: pass either "tls" or "insecurePlaintext", not both`);
    }
    const identity = identityOf(caller, tls, [...names, peerName]);
    return loadWsNetwork({
      security: { kind: 'tls', identity, peerName },
      listenAddress,
      connections,
      logger,
    });
  }
  const isOpen = options.insecurePlaintext === true;
  const sameUser = isOpen ? undefined : { remedy: OTHER_USERS_REMEDY, logger };
  const network = loadWsNetwork({
    security: { kind: 'plaintext', sameUser },
    listenAddress,
    connections,
    logger,
    checkDial: (address) => plaintextFault(options, address),
  });
  return {
    dial: (address, protocol, handler) => network.dial(address, protocol, handler),
    listen: async (address, accept) => {
      checkPlaintext(caller, options, listenAddress ?? address);
      return network.listen(address, accept);
    },
  };
}

/** Throws a `TypeError` if the options do not allow connections at `address`. */
export function checkPlaintext(caller: string, options: NetworkOptions, address: string): void {
  const fault = plaintextFault(options, address);
  if (fault !== undefined) throw new TypeError(`${caller}: ${fault}`);
}

function plaintextFault(options: NetworkOptions, address: string): string | undefined {
  if (options.tls !== undefined || options.insecurePlaintext === true) return undefined;
  if (isLoopback(address)) return undefined;
  return `${address} is not a loopback address, so it needs "tls", or "insecurePlaintext: true"`;
}

function identityOf(caller: string, tls: RaftTls, names: readonly string[]): TlsIdentity {
  // Checks only the names, because a rule's message would print the key.
  const present: Rule = { expected: STRING.expected, accepts: () => true };
  checkFields(`${caller}: tls`, tls, { ca: present, cert: present, key: present });
  const read = <Parsed>(name: keyof RaftTls, parse: (pem: string) => Parsed): [string, Parsed] => {
    try {
      const pem = Buffer.from(tls[name]).toString();
      return [pem, parse(pem)];
    } catch (cause) {
      throw new TypeError(`${caller}: "tls.${name}" must be the content of a PEM file`, { cause });
    }
  };
  const [authority] = read('ca', (pem) => new X509Certificate(pem));
  const [certificate, leaf] = read('cert', (pem) => new X509Certificate(pem));
  const [key, privateKey] = read('key', (pem) => createPrivateKey(pem));
  if (!leaf.checkPrivateKey(privateKey)) {
    throw new TypeError(`${caller}: "tls.key" does not belong to "tls.cert"`);
  }
  const exact = { subject: 'never', wildcards: false } as const;
  const missing = names.filter((name) => leaf.checkHost(name, exact) === undefined);
  if (missing.length > 0) {
    const wanted = missing.map((name) => `DNS:${name}`).join(', ');
    throw new TypeError(`${caller}: "tls.cert" lacks the subject alternative names ${wanted}`);
  }
  return { authority, certificate, key };
}
