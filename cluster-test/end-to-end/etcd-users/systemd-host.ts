/** A machine with Debian's unit for etcd, as a directory. It plays the part of systemd. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Program, Workspace } from '../../launch/workspace';
import { KEELSON } from '../../launch/process-cluster';

/** Node.js has no Unix datagram sockets. This ends at the first `READY=1`. */
const AWAIT_READY = `
import os, socket, sys
server = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
server.bind(sys.argv[1])
server.settimeout(120)
print('listening', flush=True)
while b'READY=1' not in server.recv(4096): pass
server.settimeout(0.5)
try: server.recv(4096)
except OSError: pass
os.unlink(sys.argv[1])`;

const PACKAGED_COMMAND = 'etcd $DAEMON_ARGS';

/** One host. Absolute paths below `/etc` and `/var` are moved into its directory. */
export class SystemdHost {
  readonly home: string;
  /** The unit's command. */
  execStart = PACKAGED_COMMAND;
  /** Resolves when the unit that was started last has notified. */
  ready: Promise<void> = Promise.resolve();
  readonly #workspace: Workspace;
  readonly #environment: NodeJS.ProcessEnv;
  #unit: Program | undefined;
  #starts = 0;

  /** `variables` are those of `/etc/default/etcd`, and `environment` those of every command. */
  constructor(
    workspace: Workspace,
    name: string,
    variables: Readonly<Record<string, string>>,
    environment: NodeJS.ProcessEnv = {},
  ) {
    this.#workspace = workspace;
    this.home = join(workspace.directory, name);
    const bin = join(this.home, 'bin');
    for (const each of [bin, join(this.home, 'etc/default')]) mkdirSync(each, { recursive: true });
    symlinkSync(KEELSON, join(bin, 'keelson'));
    const PATH = [bin, dirname(process.execPath), process.env['PATH']].join(':');
    const { KEELSON_TEST_MARK } = process.env;
    this.#environment = { PATH, KEELSON_TEST_MARK, HOME: this.home, ...environment };
    const lines = Object.entries(variables).map(([key, value]) => `${key}="${value}"\n`);
    writeFileSync(join(this.home, 'etc/default/etcd'), this.#localize(lines.join('')));
  }

  /** Runs shell commands, which must all succeed, and returns their output. */
  async run(script: string): Promise<string> {
    const options = {
      cwd: this.home,
      env: this.#environment,
      timeout: 120_000,
      maxBuffer: Infinity,
    };
    return (await promisify(execFile)('sh', ['-ec', this.#localize(script)], options)).stdout;
  }

  /** Runs `systemctl ACTION etcd`. */
  async systemctl(action: string): Promise<void> {
    if (action === 'revert') this.execStart = PACKAGED_COMMAND;
    else if (action === 'stop') await this.stop();
    else if (action === 'start --no-block') await this.start();
    else if (action === 'start') await this.start().then(() => this.ready);
    else if (action === 'restart') await this.stop().then(() => this.systemctl('start'));
    else throw new Error(`Unknown action: ${action}`);
  }

  /** `systemctl start --no-block`. */
  async start(): Promise<void> {
    const socket = join(this.home, `notify-${this.#starts++}`);
    const listener = spawn('python3', ['-c', AWAIT_READY, socket]);
    await once(listener.stdout, 'data');
    const script = this.#localize(`set -a; . /etc/default/etcd; exec ${this.execStart}`);
    const env = { ...this.#environment, NOTIFY_SOCKET: socket };
    const unit = this.#workspace.run('sh', ['-c', script], { cwd: this.home, env });
    this.#unit = unit;
    const notified = () =>
      listener.exitCode === 0 ? Promise.resolve() : Promise.reject(new Error('No READY=1'));
    this.ready = unit.ready(notified).finally(() => listener.kill());
    // The test awaits it later.
    this.ready.catch(() => undefined);
  }

  /** `systemctl stop`, or with SIGKILL a crash. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await this.#unit?.kill(signal);
  }

  #localize(text: string): string {
    return text.replace(/(?<=[ "])\/(etc|var)\//g, `${this.home}/$1/`);
  }
}
