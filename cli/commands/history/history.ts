/** `keelson history`: reads an object's history and prints it. */
import type { ObjectHistory } from '../../../apiserver/control';
import { parseTrustedJson, stringifyJson } from '../../../apiserver/machinery/json';
import type { Json } from '../../../apiserver/machinery/object';
import { utf8 } from '../../../base/encoding/bytes';
import { escapeLines } from '../../../base/encoding/escape-controls';
import { CommandError } from '../../../base/failure';
import { ControlClient } from '../../../runtime/control/client';
import { fetchHistory } from '../../../runtime/control/history';
import { findControlTarget, type TargetOptions } from '../../../runtime/control/target';
import { print } from '../../output/print';
import { formatHistory } from './format';

/** The command's flags. */
export interface HistoryFlags extends TargetOptions {
  readonly namespace: string;
  readonly reveal?: boolean;
  readonly output: 'text' | 'json';
}

/** Fails if the name has no retained revision. */
export async function runHistory(words: readonly string[], flags: HistoryFlags): Promise<void> {
  const [resource, name, ...extra] = words.join('/').split('/');
  if (!resource || !name || extra.length > 0) {
    throw new CommandError(`Expected KIND/NAME, such as deploy/web, not "${words.join(' ')}".`);
  }
  const history = await fetchHistory(new ControlClient(findControlTarget(flags)), {
    query: { resource, name, namespace: flags.namespace, reveal: flags.reveal },
    // Keeps the digits of 64-bit integers.
    parse: (text) => parseTrustedJson(utf8(text)),
  });
  if (history.items.length === 0) throw new CommandError(notFound(history));
  if (flags.output === 'json') print(escapeLines(stringifyJson(history as unknown as Json, 2)));
  else print(formatHistory(history, process.stdout.isTTY && process.stdout.hasColors()));
}

function notFound({ resource, name, namespace, compactRevision }: ObjectHistory): string {
  const place = namespace === '' ? '' : ` in namespace "${namespace}"`;
  const since =
    compactRevision === 0 ? 'never existed' : `not existed since compaction at ${compactRevision}`;
  return `No history: ${resource} "${name}"${place} has ${since}.`;
}
