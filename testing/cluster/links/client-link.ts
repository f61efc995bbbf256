/** One client's ports, certificates and faults, in the cluster's thread. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSecureContext, type SecureContext } from 'node:tls';
import { dataPaths, requireClusterFile } from '../../../setup/data-dir/data-directory';
import { renderKubeconfig } from '../../../setup/data-dir/kubeconfig-text';
import { pkiPaths } from '../../../setup/pki/pki';
import { LOOPBACK } from '../../../setup/settings/cluster-options';
import { linkName } from '../../../store/etcd/services/link-urls';
import type { TlsCredentials } from '../../client/api-access';
import { Links, type Direction } from '../../faults/links';
import type { Flow } from '../../faults/relay';
import { issueApiUser, issueStoreClient } from '../host/credentials';
import type { ApiLink, Link, LinkDirection } from './link';
import { openPlainPort } from './plain-port';
import { targetOf } from './targets';

/** What a client needs to use a link. */
export type LinkInfo = Pick<Link, 'name' | 'store' | 'etcd' | 'env'> &
  Partial<Pick<ApiLink, 'kubeconfigPath'>>;

/** What a test does to a link. */
export type LinkChange =
  | { readonly kind: 'reset' | 'heal' }
  | { readonly kind: 'cut'; readonly direction: LinkDirection }
  | { readonly kind: 'delay'; readonly direction: LinkDirection; readonly delayMs: number }
  | {
      readonly kind: 'throttle';
      readonly direction: LinkDirection;
      readonly bytesPerSecond: number;
    };

/** The cluster that a link leads to. */
export interface LinkTarget {
  readonly dataDir: string;
  /** Undefined without API servers. */
  readonly apiUrl: string | undefined;
}

/** The loopback port that was opened for a member. */
interface MemberPort {
  readonly memberId: string;
  readonly port: number;
}

/** The near end of all relays. No member's name has a space. */
const CLIENT = 'the client';

/** `close` must be called, also after a failed `open`. */
export class ClientLink {
  readonly #name: string;
  readonly #dataDir: string;
  readonly #apiUrl: string | undefined;
  readonly #folder: string;
  readonly #links = new Links();
  readonly #farEnds: string[] = [];
  readonly #owned = new DisposableStack();
  /** By kind of fault and direction, what lifts it. */
  readonly #imposed = new Map<string, () => void>();

  constructor(name: string, { dataDir, apiUrl }: LinkTarget) {
    this.#name = name;
    this.#dataDir = dataDir;
    this.#apiUrl = apiUrl;
    this.#folder = mkdtempSync(join(dataDir, 'link-'));
    this.#owned.defer(() => rmSync(this.#folder, { recursive: true, force: true }));
    this.#owned.defer(() => this.#links.close());
  }

  async open(hasTls: boolean): Promise<LinkInfo> {
    const ports = await this.#relayReplicas();
    const { store, etcd } = await (hasTls ? this.#withTls(ports) : this.#withoutTls(ports));
    const kubeconfig = this.#apiUrl && (await this.#relayApi(this.#apiUrl));
    const variables = {
      KEELSON_CLIENT: this.#name,
      KEELSON_STORE: JSON.stringify(store),
      ETCDCTL_ENDPOINTS: etcd.endpoints.join(),
      ETCDCTL_CACERT: etcd.ca,
      ETCDCTL_CERT: etcd.cert,
      ETCDCTL_KEY: etcd.key,
      KUBECONFIG: kubeconfig,
    };
    const env = Object.fromEntries(
      Object.entries(variables).filter((pair): pair is [string, string] => pair[1] !== undefined),
    );
    return {
      name: this.#name,
      store,
      etcd,
      env,
      ...(kubeconfig !== undefined && { kubeconfigPath: kubeconfig }),
    };
  }

  change(change: LinkChange): void {
    switch (change.kind) {
      case 'cut':
        this.#impose(change, { isHeld: true });
        return;
      case 'delay':
        this.#impose(change, { delayMs: change.delayMs });
        return;
      case 'throttle':
        this.#impose(change, { bytesPerSecond: change.bytesPerSecond });
        return;
      case 'reset':
        for (const farEnd of this.#farEnds) this.#links.reset(CLIENT, farEnd);
        return;
      case 'heal':
        for (const lift of this.#imposed.values()) lift();
        this.#imposed.clear();
        return;
    }
  }

  close(): void {
    this.change({ kind: 'reset' });
    // Without a delay, no timer of a relay outlives the link.
    this.change({ kind: 'heal' });
    this.#owned.dispose();
  }

  #impose(
    { kind, direction }: Extract<LinkChange, { direction: string }>,
    flow: Partial<Flow>,
  ): void {
    for (const way of direction === 'both' ? ['requests', 'responses'] : [direction]) {
      const directions = this.#farEnds.map((far): Direction =>
        way === 'requests' ? { from: CLIENT, to: far } : { from: far, to: CLIENT },
      );
      // The earlier one goes last, or data would slip through between the two.
      const liftEarlier = this.#imposed.get(`${kind} ${way}`);
      this.#imposed.set(`${kind} ${way}`, this.#links.impose(directions, flow));
      liftEarlier?.();
    }
  }

  #relay(farEnd: string, address: string | (() => string)): Promise<number> {
    this.#farEnds.push(farEnd);
    return this.#links.open(CLIENT, farEnd, address);
  }

  #relayReplicas(): Promise<MemberPort[]> {
    const paths = dataPaths(this.#dataDir);
    const { members } = requireClusterFile(paths);
    const names = members.map(({ name }) => name);
    return Promise.all(
      members.map(async ({ name, memberId }) => {
        const address = (): string => targetOf(name, names, requireClusterFile(paths).members);
        return { memberId, port: await this.#relay(name, address) };
      }),
    );
  }

  #issue(ports: readonly MemberPort[], scheme: 'http' | 'https'): Promise<TlsCredentials> {
    const dnsNames = ports.map(({ memberId, port }) => linkName(memberId, scheme, port));
    return issueStoreClient(this.#dataDir, this.#name, dnsNames);
  }

  async #withTls(ports: readonly MemberPort[]): Promise<Pick<Link, 'store' | 'etcd'>> {
    const endpoints = ports.map(({ port }) => `${LOOPBACK}:${port}`);
    const urls = endpoints.map((address) => `https://${address}`);
    const { cert, key } = await this.#issue(ports, 'https');
    const files = {
      ca: pkiPaths(dataPaths(this.#dataDir).pki).storeAuthority.certificate,
      cert: this.#write('store.crt', cert),
      key: this.#write('store.key', key),
    };
    return {
      store: { endpoints, ...files, followMembers: false },
      etcd: { endpoints: urls, ...files },
    };
  }

  async #withoutTls(relayed: readonly MemberPort[]): Promise<Pick<Link, 'store' | 'etcd'>> {
    const identity = Promise.withResolvers<SecureContext>();
    const ports: MemberPort[] = [];
    for (const { memberId, port } of relayed) {
      const plain = this.#owned.use(await openPlainPort(port, identity.promise));
      ports.push({ memberId, port: plain.port });
    }
    identity.resolve(createSecureContext(await this.#issue(ports, 'http')));
    const endpoints = ports.map(({ port }) => `${LOOPBACK}:${port}`);
    const urls = endpoints.map((address) => `http://${address}`);
    return {
      store: { endpoints, insecurePlaintext: true, followMembers: false },
      etcd: { endpoints: urls },
    };
  }

  /** Returns the path of the kubeconfig. */
  async #relayApi(url: string): Promise<string> {
    const port = await this.#relay('the API', new URL(url).host);
    const user = { name: this.#name, groups: ['system:masters'] };
    const { ca, cert, key } = await issueApiUser(this.#dataDir, user);
    const text = renderKubeconfig({
      authority: ca,
      certificate: cert,
      key,
      user: this.#name,
      contexts: [{ name: 'keelson', server: `https://${LOOPBACK}:${port}` }],
    });
    return this.#write('kubeconfig', text);
  }

  #write(name: string, text: string): string {
    const path = join(this.#folder, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }
}
