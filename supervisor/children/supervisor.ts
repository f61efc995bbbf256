/** Keeps a set of named processes running. `supervised-child.ts` has the life of each. */
import type { BackupStatus } from '../../backup/schedule/status';
import type { SupervisedProcess } from '../../setup/connect/up-file';
import type { ChildSpec } from './child-process';
import { SupervisedChild, type StartResult, type SupervisorOptions } from './supervised-child';

/** Starts, watches, restarts and stops processes. */
export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #children = new Map<string, SupervisedChild>();
  #backups: BackupStatus | undefined;
  #hasHinted = false;

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  /** What runs now, in the order it was started first. */
  get processes(): readonly SupervisedProcess[] {
    return [...this.#children.values()].flatMap(({ spec: { name, role }, pid, places }) =>
      pid === undefined ? [] : [{ name, role, pid, ...places }],
    );
  }

  /** The child of that name, even if it is down; undefined after `remove`. */
  child(name: string): SupervisedChild | undefined {
    return this.#children.get(name);
  }

  /** Whether a child said that it is ready, and has not ended since. */
  isReady(name: string): boolean {
    return this.child(name)?.isReady === true;
  }

  /** Where a child said that it listens; nothing before it was ready once. */
  addressesOf(name: string): readonly string[] {
    const child = this.child(name);
    return child?.wasReady === true ? child.places.addresses : [];
  }

  /**
   * Starts a child for the first time; resolves when it is ready, or when it failed for the first
   * time, with what it said. It is restarted in both cases.
   */
  async start(spec: ChildSpec, addresses: readonly string[]): Promise<StartResult> {
    const child = new SupervisedChild(spec, addresses, this.#options, (hint) => this.#hint(hint));
    this.#children.set(spec.name, child);
    if (this.#backups !== undefined) child.reportBackups(this.#backups);
    child.start();
    return child.started();
  }

  /** Tells all running children that their certificates are new. */
  renewCertificates(): void {
    for (const child of this.#children.values()) child.renewCertificates();
  }

  /** Sends the state of the backups to all children, also to those that start later. */
  reportBackups(status: BackupStatus): void {
    this.#backups = status;
    for (const child of this.#children.values()) child.reportBackups(status);
  }

  /** Stops restarting, and stops the children of a role; after `graceMs` they are killed. */
  async stop(role: ChildSpec['role'], graceMs: number): Promise<void> {
    const children = this.#retireAll().filter((child) => child.spec.role === role);
    await Promise.all(children.map((child) => child.stop(graceMs)));
  }

  /** Stops one child and forgets it; its name may be used again. */
  async remove(name: string, graceMs: number): Promise<void> {
    const child = this.child(name);
    if (child === undefined) return;
    child.retire();
    await child.stop(graceMs);
    // Another one may have got the name while this one took its time.
    if (this.child(name) === child) this.#children.delete(name);
    this.#options.onChange?.();
  }

  /** Kills everything at once. */
  killAll(): void {
    // `stop` waits for the exits.
    for (const child of this.#retireAll()) void child.kill();
  }

  #retireAll(): readonly SupervisedChild[] {
    const children = [...this.#children.values()];
    for (const child of children) child.retire();
    return children;
  }

  /** Shows only the first hint, since each API server would repeat it, also after a restart. */
  #hint(message: string): void {
    if (!this.#hasHinted) this.#options.say(`hint: ${message}`);
    this.#hasHinted = true;
  }
}
