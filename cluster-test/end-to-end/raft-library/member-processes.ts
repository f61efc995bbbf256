/** Starts and calls the processes of `worker.ts`. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { packageRoot } from '../../../base/node/package-info';
import type { RecordsCommand, WorkerCalls, WorkerStart } from './worker';

type Call = Exclude<keyof WorkerCalls, 'ended' | symbol>;

/** The members of one cluster, each in its own process. */
export class MemberProcesses {
  readonly addresses: Record<string, string> = {};
  readonly root: string = mkdtempSync(join(tmpdir(), 'keelson-raft-'));
  readonly #children = new Map<string, ChildProcess>();
  readonly #waiting = new Map<number, (reply: { value?: unknown; error?: string }) => void>();
  #lastId = 0;

  /** Gives these members an address. */
  async declare(...names: readonly string[]): Promise<void> {
    for (const name of names) {
      this.addresses[name] = await reserveAddress();
    }
  }

  /** Starts a member, or kills and restarts it, from the built checkout `from`. */
  async start(
    id: string,
    extra: Partial<WorkerStart['options']> = {},
    from: string = packageRoot(),
  ): Promise<void> {
    await this.kill(id);
    const child = fork(join(__dirname, 'worker.js'));
    child.on('message', (reply: { id: number }) => this.#waiting.get(reply.id)?.(reply as object));
    this.#children.set(id, child);
    const options = { id, members: this.addresses, directory: join(this.root, id), ...extra };
    const library = join(from, 'dist/runtime/raft-entry.js');
    await this.#send(id, 'start', [{ library, options } satisfies WorkerStart]);
  }

  /** Calls a method of the member. An error's message includes its code. */
  call<Name extends Call>(
    id: string,
    name: Name,
    ...args: readonly (string | RecordsCommand)[]
  ): Promise<Awaited<ReturnType<WorkerCalls[Name]>>> {
    return this.#send(id, name, args) as Promise<Awaited<ReturnType<WorkerCalls[Name]>>>;
  }

  async kill(id: string): Promise<void> {
    const child = this.#children.get(id);
    if (child?.kill('SIGKILL') === true) await once(child, 'exit');
  }

  async destroy(): Promise<void> {
    for (const id of this.#children.keys()) await this.kill(id);
    rmSync(this.root, { recursive: true, force: true });
  }

  #send(member: string, name: string, args: readonly unknown[]): Promise<unknown> {
    const id = ++this.#lastId;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, ({ value, error }) => {
        this.#waiting.delete(id);
        if (error === undefined) resolve(value);
        else reject(new Error(error));
      });
      this.#children.get(member)?.send({ id, name, args });
    });
  }
}
