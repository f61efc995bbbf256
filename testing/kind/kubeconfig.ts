/** Adds a cluster to the user's kubeconfig and removes it, by the rules of kind and kubectl. */
import { X509Certificate } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { isMap, isSeq, parse, parseDocument, stringify, type Document, type YAMLMap } from 'yaml';
import { CommandError } from '../../base/failure';
import { systemCode } from '../../base/node';
import { delay, type Clock } from '../../base/ports/clock';
import { loadConfigFile } from '../../setup/settings/config-file';
import { parseSection } from '../../setup/kubeconfig/section';
import { readOptionalFile, writePrivateFile } from '../../setup/data-dir/data-directory';

const DISPLACED = '@displaced';
const LISTS = ['clusters', 'contexts', 'users'] as const;
const STYLE = { lineWidth: 0, indentSeq: false };
const LOCK_TIMEOUT_MS = 3_000;
const LOCK_POLL_MS = 20;

type Entries = Readonly<Record<(typeof LISTS)[number], readonly [object]>>;

/** A server's own kubeconfig, with `name` for its cluster, context and user. */
export function renamedKubeconfig(text: string, name: string): string {
  const { clusters, users } = parse(text) as Entries;
  const config = {
    apiVersion: 'v1',
    clusters: [{ ...clusters[0], name }],
    contexts: [{ context: { cluster: name, user: name }, name }],
    'current-context': name,
    kind: 'Config',
    users: [{ ...users[0], name }],
  };
  return stringify(config, { ...STYLE, sortMapEntries: true });
}

/** The file of `--kubeconfig`, or else those of `$KUBECONFIG`, or else the default one. */
export class UserKubeconfig {
  readonly files: readonly string[];
  readonly #clock: Clock;

  constructor(explicit: string | undefined, { KUBECONFIG = '' }: NodeJS.ProcessEnv, clock: Clock) {
    const named = explicit === undefined ? KUBECONFIG.split(delimiter).filter(Boolean) : [explicit];
    this.files =
      named.length > 0 ? named.map((file) => resolve(file)) : [join(homedir(), '.kube/config')];
    this.#clock = clock;
  }

  /**
   * Merges a {@link renamedKubeconfig} into the first file that exists, or else the last. A cluster
   * of the real kind may have that name: its entries are then renamed, and `warn` is told.
   */
  async add(text: string, name: string, warn: (message: string) => void): Promise<void> {
    const added = parse(text) as Entries;
    await this.#edit(this.files.find(existsSync) ?? (this.files.at(-1) as string), (document) => {
      if (!isMap(document.contents)) return text;
      if (isForeign(document, name)) {
        replaceEntries(document, name + DISPLACED, name);
        warn(
          `another cluster's context "${name}" is "${name}${DISPLACED}" until this one is deleted`,
        );
      } else removeEntries(document, name);
      for (const list of LISTS) {
        const present = document.get(list);
        if (isSeq(present) && present.items.length > 0) present.add(added[list][0]);
        else document.set(list, added[list]);
      }
      document.set('current-context', name);
      return document.toString(STYLE);
    });
  }

  /** Undoes {@link add} in every file, and leaves no current context in place of this one. */
  async remove(name: string): Promise<void> {
    for (const file of this.files.filter((each) => readOptionalFile(each)?.includes(name))) {
      await this.#edit(file, (document) => {
        if (isForeign(document, name)) return undefined;
        const before = document.toString(STYLE);
        replaceEntries(document, name, name + DISPLACED);
        const after = document.toString(STYLE);
        return after === before ? undefined : after;
      });
    }
  }

  async #edit(file: string, change: (document: Document) => string | undefined): Promise<void> {
    mkdirSync(dirname(file), { recursive: true });
    await this.#lock(`${file}.lock`);
    try {
      const text = change(
        existsSync(file) ? loadConfigFile('kubeconfig', file, documentOf) : documentOf(''),
      );
      if (text !== undefined) replaceContent(file, text);
    } finally {
      rmSync(`${file}.lock`, { force: true });
    }
  }

  async #lock(path: string): Promise<void> {
    for (let waitedMs = 0; waitedMs < LOCK_TIMEOUT_MS; waitedMs += LOCK_POLL_MS) {
      try {
        writeFileSync(path, '', { flag: 'wx' });
        return;
      } catch (error) {
        if (systemCode(error) !== 'EEXIST') throw error;
      }
      await delay(this.#clock, LOCK_POLL_MS);
    }
    throw new CommandError(`${path} exists. Delete it if no program is writing the kubeconfig.`);
  }
}

/** Throws for a file that an edit would damage. */
function documentOf(text: string): Document {
  const config = parseSection(text);
  for (const list of LISTS) config.sections(list);
  const document = parseDocument(text, { schema: 'failsafe' });
  const [error] = document.errors;
  // The rest of the message quotes the file, which holds secrets.
  if (error !== undefined) throw new Error(error.message.replace(/:\n.*/s, ''));
  // What starts with a brace is taken for JSON.
  if (isMap(document.contents)) document.contents.flow = false;
  return document;
}

/** Rewrites a file, by a rename if it is the user's own, so that a full disk cannot empty it. */
function replaceContent(file: string, text: string): void {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats?.isFile() === true && stats.uid === process.getuid?.()) {
    try {
      writePrivateFile(realpathSync(file), text);
      chmodSync(file, stats.mode);
      return;
    } catch (error) {
      // A mount, or a file in a folder of another user.
      if (!['EBUSY', 'EACCES'].includes(systemCode(error) ?? '')) throw error;
    }
  }
  writeFileSync(file, text, { mode: 0o600 });
}

function entriesOf(document: Document, list: string): readonly YAMLMap[] {
  const node = document.get(list);
  return isSeq(node) ? node.items.filter(isMap) : [];
}

/** Whether a cluster has this name, but no CA that keelson made. */
function isForeign(document: Document, name: string): boolean {
  const cluster = entriesOf(document, 'clusters').find((each) => each.get('name') === name);
  if (cluster === undefined) return false;
  const data = String(cluster.getIn(['cluster', 'certificate-authority-data']));
  try {
    return new X509Certificate(Buffer.from(data, 'base64')).subject !== 'CN=keelson CA';
  } catch {
    return true;
  }
}

function removeEntries(document: Document, name: string): void {
  if (document.get('current-context') === name) document.delete('current-context');
  for (const list of LISTS.map((each) => document.get(each)).filter(isSeq)) {
    list.items = list.items.filter((item) => !isMap(item) || item.get('name') !== name);
  }
}

/** Removes the entries called `name`, and gives that name to those of `successor`. */
function replaceEntries(document: Document, name: string, successor: string): void {
  removeEntries(document, name);
  if (document.get('current-context') === successor) document.set('current-context', name);
  for (const entry of LISTS.flatMap((list) => entriesOf(document, list))) {
    for (const path of [['name'], ['context', 'cluster'], ['context', 'user']]) {
      if (entry.getIn(path) === successor) entry.setIn(path, name);
    }
  }
}
