/** `keelson history`: reads an object's history and prints it. */
import type { ObjectHistory, ObjectQuery, TreeNode, TreePage } from '../../../apiserver/control';
import { parseTrustedJson, stringifyJson } from '../../../apiserver/machinery/json';
import type { Json } from '../../../apiserver/machinery/object';
import { utf8 } from '../../../base/encoding/bytes';
import { CommandError } from '../../../base/failure';
import { ControlClient } from '../../../admin/api/client';
import { fetchHistory } from '../../../admin/api/history';
import { findControlTarget, peersOf, type TargetOptions } from '../../../admin/api/target';
import { printLines, printStyled } from '../../output/print';
import { formatHistory } from './format';

export interface HistoryFlags extends TargetOptions {
  readonly namespace?: string;
  readonly reveal?: boolean;
  readonly output: 'text' | 'json';
}

/** Fails if the name has no retained revision. */
export async function runHistory(words: readonly string[], flags: HistoryFlags): Promise<void> {
  const parts = words.join('/').split('/');
  if (parts.includes('') || parts.length > 2) {
    throw new CommandError(`Expected KIND/NAME, such as deploy/web, not "${words.join(' ')}".`);
  }
  const target = findControlTarget(flags);
  const client = new ControlClient(target);
  const [first = '', name] = parts;
  const { namespace, reveal } = flags;
  const object =
    name === undefined ? await findNamed(client, first, namespace) : { resource: first, name };
  const peers = peersOf(target).map((peer) => new ControlClient(peer));
  const history = await fetchHistory(
    client,
    {
      query: { namespace, ...object, reveal },
      // Keeps the digits of 64-bit integers.
      parse: (text) => parseTrustedJson(utf8(text)),
    },
    peers,
  );
  if (history.items.length === 0) throw new CommandError(notFound(history));
  if (flags.output === 'json') printLines(stringifyJson(history as unknown as Json, 2));
  else printStyled(formatHistory(history));
}

/** The only object with this name, of any kind. The error lists the alternatives. */
async function findNamed(
  client: ControlClient,
  name: string,
  namespace?: string,
): Promise<ObjectQuery> {
  const { objects } = await client.call<TreePage>('GET', 'tree', { query: { search: name } });
  const similar = (objects?.items ?? []).filter((each) =>
    ['', namespace ?? each.namespace].includes(each.namespace),
  );
  const named = similar.filter((each) => each.name === name);
  const [only] = named;
  if (only !== undefined && named.length === 1)
    return { resource: only.resource, namespace: only.namespace, name };
  const problem =
    only === undefined ? `No object is named "${name}"` : `Several objects are named "${name}"`;
  const choices = (only === undefined ? similar : named).map(choiceLine);
  throw new CommandError(
    [
      `${problem}. Expected KIND/NAME, such as${choices.length === 0 ? ' deploy/web.' : ':'}`,
      ...choices,
    ].join('\n'),
  );
}

function choiceLine({ resource, namespace, name, count }: TreeNode): string {
  const place = namespace === '' ? '' : ` -n ${namespace}`;
  return `  ${resource}/${name}${place}${count === 0 ? ' (deleted)' : ''}`;
}

function notFound({ resource, name, namespace, compactRevision }: ObjectHistory): string {
  const place = namespace === '' ? '' : ` in namespace "${namespace}"`;
  const since =
    compactRevision === 0 ? 'never existed' : `not existed since compaction at ${compactRevision}`;
  return `No history: ${resource} "${name}"${place} has ${since}.`;
}
