/** Adds to the responses of one API server the authors that the others know. */
import type { IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';
import type { Change, ChangeLine, FailureStatus, ObjectHistory } from '../../apiserver/control';
import { parseTrustedJson, stringifyJson } from '../../apiserver/machinery/json';
import type { Json } from '../../apiserver/machinery/object';
import { utf8 } from '../../base/encoding/bytes';
import { linesOf } from '../../base/node/network/http-request';

type Complete = (changes: readonly Change[]) => Promise<readonly Change[]>;

/** Both functions keep the digits of 64-bit integers. */
const parse = (bytes: Uint8Array): unknown => parseTrustedJson(bytes);
const lineOf = (value: unknown): string => `${stringifyJson(value as Json)}\n`;

/** The body of the route `history`. */
export async function* authoredHistory(
  response: IncomingMessage,
  complete: Complete,
): AsyncGenerator<string> {
  const history = parse(await buffer(response)) as ObjectHistory;
  yield lineOf({ ...history, items: await complete(history.items) });
}

/** The body of the route `changes`, a batch at a time. */
export async function* authoredChanges(
  response: IncomingMessage,
  complete: Complete,
): AsyncGenerator<string> {
  const batch: Change[] = [];
  for await (const text of linesOf(response)) {
    const line = parse(utf8(text)) as ChangeLine | FailureStatus;
    if ('resource' in line) batch.push(line);
    else yield [...(await complete(batch.splice(0))), line].map(lineOf).join('');
  }
}
