/** Three `keelson etcd` members with authentication, whose clients and peers need certificates. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { testCertificate, type TestCertificate } from '../../../base/test-support/ca-hierarchy';
import { freePorts } from '../../../base/test-support/free-ports';
import { connectStore, type StoreClient } from '../../../runtime/store-entry';
import {
  clientFlags,
  etcdctl,
  RollingMember,
  type Flags,
} from '../../end-to-end/etcd-users/rolling-members';
import { waitFor } from '../../fault-injection/harness/processes';
import type { Workspace } from '../../launch/workspace';

/** The paths of a certificate, of its key, and of the CA that signed it. */
export interface Identity {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

const PORTS_PER_MEMBER = 6;

/** The cluster. Its users are the common names of their certificates. */
export class SecureCluster {
  readonly members: readonly RollingMember[];
  /** The members' client addresses, in their order. */
  readonly endpoints: readonly string[];
  readonly root: Identity;
  readonly #directory: string;
  readonly #clientCa: TestCertificate;

  private constructor(
    directory: string,
    members: readonly RollingMember[],
    clientCa: TestCertificate,
    root: Identity,
  ) {
    this.#directory = directory;
    this.#clientCa = clientCa;
    this.members = members;
    this.endpoints = members.map(({ client }) => client[0] as string);
    this.root = root;
  }

  /** Founds it with a `keelson` command, and with `flags` beside those of TLS. */
  static async start(workspace: Workspace, command: string, flags: Flags): Promise<SecureCluster> {
    const { directory } = workspace;
    const clientCa = await testCertificate('CN=clients', { isCa: true });
    const peerCa = await testCertificate('CN=peers', { isCa: true });
    const members: RollingMember[] = [];
    for (const name of ['m0', 'm1', 'm2']) {
      members.push(new RollingMember(workspace, name, await freePorts(PORTS_PER_MEMBER)));
    }
    const founders = members.map(({ name, peer }) => `${name}=https://${peer[0]}`).join();
    const found = async (member: RollingMember): Promise<void> => {
      const server = await issue(directory, member.name, clientCa);
      const peer = await issue(directory, `${member.name}-peer`, peerCa);
      const tls = tlsFlags(member, server, peer);
      await member.restart({ ...flags, ...tls, 'initial-cluster': founders }, command);
    };
    await Promise.all(members.map(found));
    const root = await issue(directory, 'root', clientCa);
    const cluster = new SecureCluster(directory, members, clientCa, root);
    await cluster.#etcdctl('user', 'add', 'root', '--no-password');
    await cluster.#etcdctl('auth', 'enable');
    return cluster;
  }

  /** A client that is root. */
  connect(endpoints: readonly string[] = this.endpoints): StoreClient {
    return connectStore({ endpoints, ...this.root, requestTimeoutMs: 60_000 });
  }

  /** Adds a user who may read and write a prefix. */
  async addUser(name: string, prefix: string): Promise<Identity> {
    await this.#etcdctl('user', 'add', name, '--no-password');
    await this.#etcdctl('role', 'add', name);
    await this.#etcdctl('role', 'grant-permission', name, '--prefix', 'readwrite', prefix);
    await this.#etcdctl('user', 'grant-role', name, name);
    return issue(this.#directory, name, this.#clientCa);
  }

  /** Resolves when the member leads. A transfer to one that is still catching up is rejected. */
  async makeLeader({ name }: RollingMember): Promise<void> {
    await using store = this.connect();
    await waitFor(`${name} leads`, async () => {
      const rows = (await store.endpointStatus()).filter((each) => each.reachable);
      const wanted = rows.find(({ status }) => status.name === name);
      const leader = rows.find(({ status }) => status.role === 'leader');
      if (wanted === undefined || leader === undefined) throw new Error('It or the leader is away');
      if (wanted === leader) return;
      await using atLeader = this.connect([leader.address]);
      await atLeader.transferLeadership(wanted.status.memberId);
      throw new Error(`${leader.status.name} led`);
    });
  }

  #etcdctl(...args: string[]): Promise<string> {
    const { ca, cert, key } = this.root;
    const endpoints = this.endpoints.map((each) => `https://${each}`).join();
    const access = [`--endpoints=${endpoints}`, `--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`];
    return etcdctl(...access).run(...args);
  }
}

async function issue(directory: string, name: string, issuer: TestCertificate): Promise<Identity> {
  const { certificate, key } = await testCertificate(`CN=${name}`, { issuer });
  const write = (extension: string, pem: string): string => {
    const path = join(directory, `${name}.${extension}`);
    writeFileSync(path, pem, { mode: 0o600 });
    return path;
  };
  return {
    ca: write('ca.crt', issuer.certificate),
    cert: write('crt', certificate),
    key: write('key', key),
  };
}

function tlsFlags(member: RollingMember, server: Identity, peer: Identity): Flags {
  const peerUrl = `https://${member.peer[0]}`;
  return {
    ...clientFlags(`https://${member.client[0]}`),
    'client-cert-auth': 'true',
    'trusted-ca-file': server.ca,
    'cert-file': server.cert,
    'key-file': server.key,
    'listen-peer-urls': peerUrl,
    'initial-advertise-peer-urls': peerUrl,
    'peer-client-cert-auth': 'true',
    'peer-trusted-ca-file': peer.ca,
    'peer-cert-file': peer.cert,
    'peer-key-file': peer.key,
  };
}
