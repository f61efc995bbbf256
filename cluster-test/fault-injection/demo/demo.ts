/**
 * `keelson demo`: a small cluster under light load, with keys that inject faults. It removes its
 * processes and data on exit.
 */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Observer } from '../harness/observer';
import { TestCluster } from '../harness/test-cluster';
import { DemoLoad } from './demo-load';
import { MemberControls } from './member-controls';
import { drawDemo, paintFor, seconds, type DemoView } from './screen';
import { Terminal } from './terminal';

/** The flags of `keelson demo`. */
export interface DemoFlags {
  readonly replicas: number;
}

const DRAW_MS = 100;
const PLAIN_MS = 1_000;
/** Without a terminal, the demo kills the leader after this many lines. */
const KILL_EVERY = 10;
const NEWS = 4;

/** Runs the demo until the user quits or a signal stops it. */
export async function runDemo({ replicas }: DemoFlags): Promise<void> {
  const dataDir = mkdtempSync(join(tmpdir(), 'keelson-demo-'));
  const stopped = new Promise<void>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, resolve);
  });
  process.stdout.write(`Starting ${replicas} replicas …\n`);
  const size = { replicas, apiServers: 0 };
  const cluster = await TestCluster.start({ ...size, dataDir, isTemporary: true, profile: 'up' });
  const demo = new Demo(cluster);
  try {
    const { stdin, stdout } = process;
    if (stdin.isTTY && stdout.isTTY) await Promise.race([stopped, demo.show()]);
    else await demo.tell(stopped);
  } finally {
    demo.close();
    await cluster.destroy();
  }
}

class Demo {
  readonly #cluster: TestCluster;
  readonly #observer: Observer;
  readonly #load: DemoLoad;
  readonly #controls: MemberControls;
  readonly #news: string[] = [];
  #terminal: Terminal | undefined;
  #timer: NodeJS.Timeout | undefined;
  #chosen = 0;
  #leader = '';

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
    this.#observer = new Observer(cluster);
    this.#load = new DemoLoad(() => cluster.storeClient());
    this.#controls = new MemberControls(cluster);
  }

  /** Interactive mode. Resolves when the user quits. */
  show(): Promise<void> {
    return new Promise((resolve) => {
      const terminal = new Terminal(process.stdin, process.stdout, (key) => {
        if (key === 'q' || key === '\u0003') resolve();
        else this.#press(key);
      });
      const paint = paintFor(process.env['NO_COLOR'] === undefined);
      this.#terminal = terminal;
      this.#timer = setInterval(() => terminal.draw(drawDemo(this.#view(), paint)), DRAW_MS);
    });
  }

  /** Non-interactive mode: prints a line per second, and kills the leader periodically. */
  async tell(stopped: Promise<void>): Promise<void> {
    process.stdout.write(
      'Not a terminal: keys are disabled, and the leader is killed periodically.\n',
    );
    let lines = 0;
    this.#timer = setInterval(() => {
      const { members, acknowledged, longestGapMs, perSecond } = this.#view();
      for (const line of this.#news.splice(0)) process.stdout.write(`${line}\n`);
      const states = members.map(({ name, role, plight }) => `${name} ${plight ?? role}`);
      const writes = `${perSecond} writes/s, ${acknowledged} total, longest gap ${seconds(longestGapMs)}`;
      process.stdout.write(`${states.join(', ')}; ${writes}\n`);
      lines += 1;
      if (lines % KILL_EVERY === KILL_EVERY / 2 && this.#leader !== '') this.#kill(this.#leader);
      if (lines % KILL_EVERY === 0) for (const { name } of members) this.#controls.heal(name);
    }, PLAIN_MS);
    await stopped;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#terminal?.close();
    this.#load.close();
    this.#observer.close();
  }

  #press(key: string): void {
    const { replicas } = this.#cluster;
    const number = Number(key);
    if (number >= 1 && number <= replicas.length) this.#chosen = number - 1;
    const name = replicas[this.#chosen] ?? '';
    if (key === 'k') this.#kill(name);
    if (key === 'p') this.#controls.pause(name);
    if (key === 'c') this.#controls.cut(name);
    if (key === 'h') this.#controls.heal(name);
    if ('pch'.includes(key)) this.#tell(`${name} is ${this.#controls.plightOf(name) ?? 'healed'}`);
  }

  #kill(name: string): void {
    this.#controls.kill(name);
    this.#tell(`${name} is killed`);
  }

  #tell(text: string): void {
    this.#news.push(text);
    if (this.#news.length > NEWS) this.#news.shift();
  }

  #view(): DemoView {
    const { leader, now } = this.#observer;
    if (leader !== undefined && leader.name !== this.#leader) {
      this.#leader = leader.name;
      this.#tell(`${leader.name} leads, in term ${leader.term}`);
    }
    const members = now.members.map((member) => {
      return { ...member, plight: this.#controls.plightOf(member.name) };
    });
    const { perSecond, history, silentMs, longestGapMs, acknowledged, lost } = this.#load;
    const load = { perSecond, history, silentMs, longestGapMs, acknowledged, lost };
    return { members, chosen: this.#chosen, news: this.#news, ...load };
  }
}
