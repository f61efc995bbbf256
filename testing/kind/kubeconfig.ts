/** Adds a cluster to the user's kubeconfig and removes it, by the rules of kind and kubectl. */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { isMap, isSeq, parse, parseDocument, stringify, type Document } from 'yaml';
import { CommandError } from '../../base/failure';
import { systemCode } from '../../base/node';
import { delay, type Clock } from '../../base/ports/clock';
import { loadConfigFile } from '../../runtime/apiserver/config-file';
import { parseSection } from '../../runtime/client/control/kubeconfig/section';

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

  /** Merges a {@link renamedKubeconfig} into the first file that exists, or else the last. */
  async add(text: string, name: string): Promise<void> {
    const added = parse(text) as Entries;
    await this.#edit(this.files.find(existsSync) ?? (this.files.at(-1) as string), (document) => {
      if (!isMap(document.contents)) return text;
      removeEntries(document, name);
      for (const list of LISTS) {
        const present = document.get(list);
        if (isSeq(present) && present.items.length > 0) present.add(added[list][0]);
        else document.set(list, added[list]);
      }
      document.set('current-context', name);
      return document.toString(STYLE);
    });
  }

  /** Removes the entries of this name from every file. */
  async remove(name: string): Promise<void> {
    for (const file of this.files.filter(existsSync)) {
      await this.#edit(file, (document) =>
        removeEntries(document, name) ? document.toString(STYLE) : undefined,
      );
    }
  }

  /** Writes in place, since the file may be a link or a mount. */
  async #edit(file: string, change: (document: Document) => string | undefined): Promise<void> {
    mkdirSync(dirname(file), { recursive: true });
    await this.#lock(`${file}.lock`);
    try {
      const text = change(
        existsSync(file) ? loadConfigFile('kubeconfig', file, documentOf) : documentOf(''),
      );
      if (text !== undefined) writeFileSync(file, text, { mode: 0o600 });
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

/** Returns whether there were any. */
function removeEntries(document: Document, name: string): boolean {
  let hasChanged = document.get('current-context') === name && document.delete('current-context');
  for (const list of LISTS.map((each) => document.get(each)).filter(isSeq)) {
    const others = list.items.filter((item) => !isMap(item) || item.get('name') !== name);
    hasChanged ||= others.length < list.items.length;
    list.items = others;
  }
  return hasChanged;
}
