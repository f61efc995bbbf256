/** A member of etcd or `keelson etcd` that is restored from a backup, stopped and started. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { planEtcdCluster, type EtcdMember } from '../../cluster-test/launch/etcd-process';
import { Workspace, type Program } from '../../cluster-test/launch/workspace';
import { EtcdClient } from '../clients/etcd-client';
import { processUsage } from '../harness/process-usage';

type Command = readonly [program: string, ...args: string[]];

/** One side of the comparison. */
export interface Subject {
  readonly name: string;
  /** Takes etcd's flags. */
  readonly server: Command;
  /** Has `snapshot restore`. */
  readonly tool: Command;
}

/** In the logs of keelson, of etcd 3.4, and of later ones. */
const INSTALLED = /installed a snapshot|finished applying incoming snapshot|"applied snapshot"/g;
const SAMPLE_MS = 250;

/** A member with its directory and client. */
export class Member {
  readonly plan: EtcdMember;
  readonly url: string;
  readonly client: EtcdClient;
  peakAnonymousBytes = 0;
  /** The CPU time of all its processes, as of the last sample. */
  cpuSeconds = 0;
  readonly #subject: Subject;
  readonly #workspace = new Workspace('catch-up');
  #program: Program | undefined;
  #mayExit = false;
  #sampler: NodeJS.Timeout | undefined;

  constructor(subject: Subject, plan: EtcdMember) {
    this.plan = plan;
    this.#subject = subject;
    this.url = `http://127.0.0.1:${plan.port}`;
    this.client = new EtcdClient([this.url]);
  }

  get pid(): number {
    return (this.#program as Program).pid;
  }

  async restore(backup: string, cluster: readonly Member[]): Promise<void> {
    const [tool, ...args] = this.#subject.tool;
    args.push('snapshot', 'restore', backup, '--skip-hash-check', ...this.#identity(cluster));
    await promisify(execFile)(tool, args, { cwd: this.#workspace.directory });
  }

  /** The first start. */
  launch(cluster: readonly Member[], flags: readonly string[]): void {
    const [server, ...args] = this.#subject.server;
    args.push(...this.#identity(cluster), `--listen-peer-urls=${this.plan.peerUrl}`, ...flags);
    args.push(`--listen-client-urls=${this.url}`, `--advertise-client-urls=${this.url}`);
    const onExit = (log: string): void => {
      if (this.#mayExit) return;
      throw new Error(`${this.plan.name} exited. Its log ends with:\n${log}`);
    };
    this.#program = this.#workspace.run(server, args, { onExit });
    this.#sample(this.#program);
  }

  restart(): void {
    const program = this.#program as Program;
    program.start();
    this.#sample(program);
  }

  /** A member that is removed ends by itself. */
  expectExit(): void {
    clearInterval(this.#sampler);
    this.#mayExit = true;
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    clearInterval(this.#sampler);
    await this.#program?.kill(signal);
  }

  /** Waits for the readiness probe, which includes a linearizable read. */
  ready(limitMs: number): Promise<void> {
    const statusOf = async (path: string): Promise<number> => {
      const response = await fetch(this.url + path, { signal: AbortSignal.timeout(10_000) });
      await response.arrayBuffer();
      return response.status;
    };
    const probe = async (): Promise<void> => {
      let status = await statusOf('/readyz');
      // Older versions of etcd lack it.
      if (status === 404) status = await statusOf('/health');
      if (status !== 200) throw new Error(`The probe returned ${status}`);
    };
    return waitFor(`${this.plan.name} is ready`, probe, limitMs);
  }

  /** Since its first start. */
  snapshotsInstalled(): number {
    return this.countInLog(INSTALLED);
  }

  /** The matches of a global pattern, since its first start. */
  countInLog(pattern: RegExp): number {
    const { directory } = this.#workspace;
    const logs = readdirSync(directory).filter((name) => name.endsWith('.log'));
    const text = logs.map((name) => readFileSync(join(directory, name), 'utf8')).join('');
    return text.match(pattern)?.length ?? 0;
  }

  /** Kills it and removes its data. */
  async close(): Promise<void> {
    clearInterval(this.#sampler);
    this.client.close();
    await this.#workspace.close();
  }

  #identity(cluster: readonly Member[]): readonly string[] {
    return [
      `--name=${this.plan.name}`,
      '--data-dir=data',
      `--initial-cluster=${cluster.map(({ plan }) => `${plan.name}=${plan.peerUrl}`).join()}`,
      `--initial-advertise-peer-urls=${this.plan.peerUrl}`,
    ];
  }

  #sample({ pid }: Program): void {
    const earlierSeconds = this.cpuSeconds;
    this.#sampler = setInterval(() => {
      const { anonymousBytes, cpuSeconds } = processUsage(pid);
      this.cpuSeconds = earlierSeconds + cpuSeconds;
      this.peakAnonymousBytes = Math.max(this.peakAnonymousBytes, anonymousBytes);
    }, SAMPLE_MS);
  }
}

/** Three founders, and a fourth member that can replace one. None is started. */
export async function planMembers(subject: Subject, firstName = 'm0'): Promise<readonly Member[]> {
  const plans = await planEtcdCluster(4);
  return plans.map((plan, at) => new Member(subject, at > 0 ? plan : { ...plan, name: firstName }));
}
