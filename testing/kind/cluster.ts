/** A cluster of `keelson kind` as other processes see it: a data directory, locked by its server. */
import {
  closeSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { tryLockFile } from '../../base/node/file-lock';
import { holderOf, stopCluster } from '../../runtime/cluster/stop-cluster';
import { dataPaths, readOptionalFile, type DataPaths } from '../../runtime/data-dir/data-directory';
import { KIND_CONTEXT, kindRoot } from '../../runtime/data-dir/kind-folders';
import type { ImageOptions } from '../../runtime/options';
import type { ClusterPlan } from './plan';

/** What the server starts from. */
export interface ClusterRecord extends ClusterPlan {
  readonly server: ClusterPlan['server'] & ImageOptions;
  /** The base of relative paths. */
  readonly cwd: string;
  /** The user's files, which Pods must not read. */
  readonly kubeconfigs: readonly string[];
}

/** It need not exist. One whose server has died has lost its data, so it counts as deleted. */
export class KindCluster {
  readonly name: string;
  readonly context: string;
  readonly paths: DataPaths;
  readonly imageDir: string;
  /** What the server has to say at its end. */
  readonly notesFile: string;
  readonly #recordFile: string;

  constructor(name: string) {
    this.name = name;
    this.context = `kind-${name}`;
    this.paths = dataPaths(join(kindRoot(), encodeURIComponent(this.context)));
    this.imageDir = join(this.paths.root, 'images');
    this.notesFile = join(this.paths.root, 'notes.txt');
    this.#recordFile = join(this.paths.root, 'kind.json');
  }

  /** All that have a directory, by name. */
  static list(): readonly KindCluster[] {
    const entries = existsSync(kindRoot()) ? readdirSync(kindRoot()).sort() : [];
    return entries
      .flatMap((entry) => KIND_CONTEXT.exec(entry)?.[1] ?? [])
      .map((name) => new KindCluster(name));
  }

  get record(): ClusterRecord {
    return JSON.parse(readFileSync(this.#recordFile, 'utf8')) as ClusterRecord;
  }

  /** Testing the lock takes it for a moment, which must not happen while a server starts. */
  async isRunning(): Promise<boolean> {
    try {
      return existsSync(this.paths.kubeconfig) && (await holderOf(this.paths.root)) !== undefined;
    } catch (error) {
      if (existsSync(this.paths.kubeconfig)) throw error;
      return false;
    }
  }

  /** None unless it is running. */
  async nodeNames(): Promise<readonly string[]> {
    return (await this.isRunning()) ? this.record.nodes.map(({ name }) => name) : [];
  }

  /** Calls `start` on a new directory. Of two calls for one name, one fails. */
  async create(record: ClusterRecord, start: () => Promise<void>): Promise<void> {
    mkdirSync(kindRoot(), { recursive: true, mode: 0o700 });
    const lockFile = `${this.paths.root}_creating`;
    const lock = tryLockFile(lockFile);
    const taken = `node(s) already exist for a cluster with the name "${this.name}"`;
    if (lock === undefined) throw new CommandError(taken);
    try {
      if (await this.isRunning()) throw new CommandError(taken);
      await this.delete();
      mkdirSync(this.paths.root, { mode: 0o700 });
      writeFileSync(this.#recordFile, JSON.stringify(record));
      await start();
    } finally {
      rmSync(lockFile, { force: true });
      closeSync(lock);
    }
  }

  /** Stops the server, removes the directory, and returns the server's notes. */
  async delete(): Promise<readonly string[]> {
    if (existsSync(this.paths.logs)) await stopCluster(this.paths.root);
    const notes = readOptionalFile(this.notesFile) ?? '';
    rmSync(this.paths.root, { recursive: true, force: true });
    return notes.split('\n').filter(Boolean);
  }
}
