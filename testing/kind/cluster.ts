/** A cluster of `keelson kind` as other processes see it: a directory, locked by its server. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { RealClock } from '../../base/node';
import { whileLocked } from '../../base/node/disk/file-lock';
import { delay } from '../../base/ports/clock';
import { holderOf } from '../../base/node/disk/directory-lock';
import { stopCluster } from '../../supervisor/stop-cluster';
import { dataPaths, readOptionalFile, type DataPaths } from '../../setup/data-dir/data-directory';
import { KIND_CONTEXT, kindRoot } from '../../setup/data-dir/kind-folders';
import type { ImageOptions } from '../../setup/settings/options';
import type { ClusterPlan } from './plan';

/** What the server starts from. */
export interface ClusterRecord extends ClusterPlan {
  readonly server: ClusterPlan['server'] & ImageOptions;
  /** The base of relative paths. */
  readonly cwd: string;
  /** The user's files, which Pods must not read. */
  readonly kubeconfigs: readonly string[];
}

const KILL_AFTER_MS = 10_000;
const POLL_MS = 20;

/** A handle on a cluster that need not exist. If its server has died, it counts as deleted. */
export class KindCluster {
  readonly name: string;
  readonly context: string;
  readonly paths: DataPaths;
  readonly imageDir: string;
  /** What the server has to say at its end. */
  readonly notesFile: string;
  readonly recordFile: string;
  readonly #createdFile: string;
  /** The certificate of its CA, for flags that name the one of kubeadm. */
  readonly authority: string;
  /** Where the audit log is, unless a mount leads it elsewhere. */
  readonly auditLog: string;
  /** The copies of the files that its configuration gives the API server. */
  readonly apiFiles: string;

  constructor(name: string) {
    this.name = name;
    this.context = `kind-${name}`;
    this.paths = dataPaths(join(kindRoot(), encodeURIComponent(this.context)));
    this.imageDir = join(this.paths.root, 'images');
    this.notesFile = join(this.paths.root, 'notes.txt');
    this.recordFile = join(this.paths.root, 'kind.json');
    this.authority = join(this.paths.root, 'ca.crt');
    this.auditLog = join(this.paths.logs, 'audit.log');
    this.apiFiles = join(this.paths.root, 'api-files');
    this.#createdFile = join(this.paths.root, 'created');
  }

  /** All clusters that have a directory, sorted by name. */
  static list(): readonly KindCluster[] {
    const entries = existsSync(kindRoot()) ? readdirSync(kindRoot()).sort() : [];
    return entries
      .flatMap((entry) => KIND_CONTEXT.exec(entry)?.[1] ?? [])
      .map((name) => new KindCluster(name));
  }

  get record(): ClusterRecord {
    return JSON.parse(readFileSync(this.recordFile, 'utf8')) as ClusterRecord;
  }

  /** False until its creation is complete: a suite that finds it trusts the current context. */
  async isRunning(): Promise<boolean> {
    return (await this.state()) === 'running';
  }

  /** `ended` if it was created, and its server has ended without a deletion. */
  async state(): Promise<'absent' | 'running' | 'ended'> {
    if (!existsSync(this.#createdFile)) return 'absent';
    // Testing the server's lock may take it for a moment, which another test must not see.
    return this.#alone('testing', async () => {
      if (!existsSync(this.#createdFile)) return 'absent';
      return (await holderOf(this.paths.root)) === undefined ? 'ended' : 'running';
    });
  }

  /** None unless it is running. */
  async nodeNames(): Promise<readonly string[]> {
    return (await this.isRunning()) ? this.record.nodes.map(({ name }) => name) : [];
  }

  /** Calls `start` on a new directory. Of two calls for one name, one fails. */
  async create(record: ClusterRecord, start: () => Promise<void>): Promise<void> {
    mkdirSync(kindRoot(), { recursive: true, mode: 0o700 });
    await this.#alone('changing', async () => {
      if (await this.isRunning())
        throw new CommandError(`node(s) already exist for a cluster with the name "${this.name}"`);
      await this.discard();
      mkdirSync(this.paths.root, { mode: 0o700 });
      writeFileSync(this.recordFile, JSON.stringify(record));
      await start();
      writeFileSync(this.#createdFile, '');
    });
  }

  /** Stops the server, removes the directory, and returns the server's notes. */
  async delete(): Promise<readonly string[]> {
    return existsSync(this.paths.root) ? this.#alone('changing', () => this.discard()) : [];
  }

  /** {@link delete}, for use during {@link create}. */
  async discard(): Promise<readonly string[]> {
    await this.#alone('testing', () => rm(this.#createdFile, { force: true }));
    if (existsSync(this.paths.logs)) await stopCluster(this.paths.root, KILL_AFTER_MS);
    const notes = readOptionalFile(this.notesFile) ?? '';
    rmSync(this.paths.root, { recursive: true, force: true });
    return notes.split('\n').filter(Boolean);
  }

  /** Waits for other processes that do the same to this cluster. */
  #alone<T>(activity: string, run: () => Promise<T>): Promise<T> {
    const wait = (): Promise<unknown> => delay(new RealClock(), POLL_MS);
    return whileLocked(`${this.paths.root}_${activity}`, wait, run);
  }
}
