/** Members of `keelson etcd` with authentication on, where the user `app` owns `app/`. */
import { reserveAddress } from '../../../base/test-support/free-ports';
import { utf8 } from '../../../base/encoding/bytes';
import { RealClock, systemRandom, WsNetwork } from '../../../base/node';
import { builtPath } from '../../../base/node/package-info';
import { StoreClient } from '../../../store/client';
import { Auth, Cluster, KV, PERMISSION_TYPES } from '../../../store/etcd/proto';
import { EtcdCaller } from '../../../store/test-support/etcd-member';
import { createKvClient, withLogin } from '../../../store/wire';
import { Workspace, type Program } from '../../launch/workspace';
import { eventually } from '../../launch/process-cluster';

/** The command of this checkout. */
export const TODAY: string = builtPath('bin/keelson.ts');
/** The user's keys, for the etcd API. */
export const APP = { key: utf8('app/'), rangeEnd: utf8('app0') };

/** A member, with clients that never leave it. */
export interface Member {
  readonly name: string;
  readonly address: string;
  readonly peerUrl: string;
  readonly etcd: EtcdCaller;
  readonly root: StoreClient;
  readonly app: StoreClient;
}

/** The headers for a user's etcd calls. Each password is its user's name. */
export async function logIn({ etcd }: Member, name: string): Promise<{ token: string }> {
  return { token: (await etcd.ask(Auth.authenticate, { name, password: name })).token };
}

/** The first founder is meant to lead, and the second to follow. */
export class UserCluster {
  readonly workspace = new Workspace('large-data');
  readonly founders: Member[] = [];
  readonly programs: Program[] = [];
  readonly #members: Member[] = [];

  /** Starts three founders. */
  async start(): Promise<void> {
    const { founders } = this;
    while (founders.length < 3) founders.push(await this.#plan());
    await Promise.all(
      founders.map((each) => this.#run(each).ready(() => each.etcd.ask(KV.range, APP))),
    );
    const { etcd } = this.follower;
    await etcd.ask(Auth.roleAdd, { name: 'app' });
    const perm = { permType: PERMISSION_TYPES.READWRITE, ...APP };
    await etcd.ask(Auth.roleGrantPermission, { name: 'app', perm });
    for (const name of ['root', 'app']) {
      await etcd.ask(Auth.userAdd, { name, password: name });
      await etcd.ask(Auth.userGrantRole, { user: name, role: name });
    }
    await etcd.ask(Auth.authEnable, {});
  }

  get follower(): Member {
    return this.founders[1] as Member;
  }

  /** Makes the first founder the leader. */
  async settle(): Promise<void> {
    const { root } = this.founders[0] as Member;
    await eventually('the first founder leads', async () => {
      const { memberId, role } = await root.status();
      if (role === 'leader') return true;
      await Promise.allSettled(this.founders.map((each) => each.root.transferLeadership(memberId)));
      return false;
    });
  }

  /** Runs `work` while a member joins and is promoted, then `check` on it, and removes it. */
  async whileJoining(
    work: () => Promise<void>,
    check: (joined: Member) => Promise<void>,
  ): Promise<void> {
    const { etcd, root } = this.follower;
    const member = await this.#plan();
    await etcd.ask(
      Cluster.memberAdd,
      { peerUrls: [member.peerUrl] },
      await logIn(this.follower, 'root'),
    );
    const program = this.#run(member);
    await program.ready(() => fetch(`http://${member.address}/version`));
    await work();
    await eventually('the new member votes', async () =>
      (await root.memberList()).members.every(({ role }) => role === 'voter'),
    );
    await check(member);
    const { memberId } = await member.root.status();
    await etcd.ask(Cluster.memberRemove, { memberId }, await logIn(this.follower, 'root'));
    await program.kill();
  }

  close(): Promise<void> {
    for (const { etcd, root, app } of this.#members)
      for (const each of [etcd, root, app]) each.close();
    return this.workspace.close();
  }

  async #plan(): Promise<Member> {
    const address = await reserveAddress();
    const member = {
      name: `m${this.#members.length}`,
      address,
      peerUrl: `http://${await reserveAddress()}`,
      etcd: new EtcdCaller(address),
      root: nativeClient(address, 'root'),
      app: nativeClient(address, 'app'),
    };
    this.#members.push(member);
    return member;
  }

  #run(member: Member): Program {
    const { name, address, peerUrl } = member;
    const all = [...new Set([...this.founders, member])];
    const program = this.workspace.run(process.execPath, [
      TODAY,
      'etcd',
      `--name=${name}`,
      `--data-dir=${name}`,
      `--listen-client-urls=http://${address}`,
      `--advertise-client-urls=http://${address}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${all.map((each) => `${each.name}=${each.peerUrl}`).join()}`,
      ...(this.founders.includes(member)
        ? ['--initial-cluster-state=new']
        : ['--initial-cluster-state=existing', '--join-user=root:root']),
    ]);
    this.programs.push(program);
    return program;
  }
}

function nativeClient(address: string, user: string): StoreClient {
  const plain = new WsNetwork({ security: { kind: 'plaintext' } });
  const network = withLogin(plain, { user, password: user });
  const clock = new RealClock();
  const { random } = systemRandom();
  const options = { network, clock, random, endpoints: [address], requestTimeoutMs: 60_000 };
  return new StoreClient(createKvClient(options), clock);
}
