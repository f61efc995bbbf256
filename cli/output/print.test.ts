/** Users' text stays text on a terminal, and reaches a program unchanged. */
import { execFileSync } from 'node:child_process';
import t from 'tap';
import { quoteForShell } from '../../base/encoding/shell';
import { NO_ID } from '../../base/encoding/hex-id';
import type { KeyValue } from '../../store';
import { jsonOf } from '../commands/kv/kv-list';
import * as output from './print';
import { undecodableLines } from './undecodable';

const HOSTILE = "a\x1b[2J\r\x9b\u202e'\\\nb";
const SHOWN = "a\\u001b[2J\\u000d\\u009b\\u202e'\\";

/** What `run` writes to both streams. */
function written(isTTY: boolean, run: () => void): Buffer {
  const chunks: Buffer[] = [];
  const write = (chunk: string | Uint8Array) => chunks.push(Buffer.from(chunk));
  const stream = { isTTY, write, hasColors: () => false };
  const originals = Object.getOwnPropertyDescriptors(process);
  Object.defineProperties(process, { stdout: { value: stream }, stderr: { value: stream } });
  try {
    run();
  } finally {
    Object.defineProperties(process, { stdout: originals.stdout, stderr: originals.stderr });
  }
  return Buffer.concat(chunks);
}

t.test('every way to print escapes controls', (t) => {
  const shown = (print: (text: string) => void) => written(true, () => print(HOSTILE)).toString();
  const styled = (text: string) => output.printStyled([[text, 'red']]);
  for (const print of [output.print, output.printError, styled]) {
    t.equal(shown(print), `${SHOWN}\\u000ab\n`);
  }
  for (const print of [output.printLines, output.printErrorLines, output.printValue]) {
    t.equal(shown(print), `${SHOWN}\nb\n`);
  }
  t.equal(shown(output.printPrompt), `${SHOWN}\\u000ab `);
  t.ok(shown((text) => output.redraw(() => text)).includes(SHOWN));
  t.end();
});

t.test('a pipe gets the exact bytes of a value, and a terminal their escapes', (t) => {
  const value = Buffer.from([0xef, 0xbb, 0xbf, 0x1b, 0xff, 0x00]);
  const print = () => output.printValue(value);
  t.strictSame(written(false, print), Buffer.from([...value, 0x0a]));
  t.equal(written(true, print).toString(), '\\xef\\xbb\\xbf\\x1b\\xff\\x00\n');
  t.equal(written(true, () => output.printValue('a\tb')).toString(), 'a\tb\n');
  t.end();
});

t.test('JSON has no controls, and keeps the value with its byte order mark', (t) => {
  const text = `\ufeff${HOSTILE}\\\x85`;
  const bytes = Buffer.from(text);
  const pair = jsonOf({ key: bytes, value: bytes, leaseId: NO_ID } as unknown as KeyValue, false);
  for (const print of [() => output.print(JSON.stringify(pair)), () => output.printJson(pair)]) {
    const json = written(false, print).toString();
    t.notMatch(json, /[\x80-\x9f\u202e]/);
    t.strictSame(JSON.parse(json), { key: text, value: text });
  }
  t.end();
});

t.test('a suggested command names the exact key after it was printed', (t) => {
  const failure = { key: `${HOSTILE}\x017é`, reason: HOSTILE, needsKey: false };
  const lines = [...undecodableLines([failure], { dataDir: 'data', isEtcd: true })];
  const shown = written(true, () => lines.forEach(output.print)).toString();
  t.equal(shown.trimEnd().split('\n').length, 3);
  const word = shown.split('etcdctl del ')[1]!;
  t.equal(execFileSync('bash', ['-c', `printf %s ${word}`]).toString(), failure.key);
  t.equal(quoteForShell("it's é"), "'it'\\''s é'");
  t.end();
});
