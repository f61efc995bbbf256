/** Parsers for flag values. Commander adds the flag's name to their error messages. */
import { parse as parseBytes } from 'bytes-iec';
import { InvalidArgumentError } from 'commander';
import { pathProblem } from '../../base/arguments/paths';
import { parseDurationMs } from '../../base/encoding/go-duration';
import { isHexId } from '../../base/encoding/hex-id';
import { parseAddress } from '../../base/node';
import type { NamedMember } from '../../setup/settings/options';
import type { SortTarget } from '../../store';

/** A whole number in a range. */
export function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (!/^\d+$/.test(text) || value < min || value > max) {
      throw new InvalidArgumentError(`Must be an integer from ${min} to ${max}.`);
    }
    return value;
  };
}

/** A number that may have a fraction, such as `0.5`. */
export function decimalNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d+(\.\d+)?$/.test(text) ? Number(text) : NaN;
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`Must be a number from ${min} to ${max}.`);
  };
}

/** A size of at least `min` bytes: `1048576`, `2GiB`, `500MB`, or as in Kubernetes `2Gi`. */
export function byteSize(min: number): (text: string) => number {
  return (text) => {
    const withoutB = /^([\d.]+ ?(?:[kmgt]i?)?)b?$/i.exec(text)?.[1];
    const value = withoutB === undefined ? null : parseBytes(`${withoutB}B`);
    if (value === null || !Number.isSafeInteger(value) || value < min) {
      throw new InvalidArgumentError(
        `Must be a size such as 2GiB or 500MB, at least ${min} bytes.`,
      );
    }
    return value;
  };
}

const DAY_MS = 86_400_000;

/** An interval such as `5s`, in milliseconds. */
export function intervalMs(text: string): number {
  return intervalFromMs(text, 100);
}

/** Like {@link intervalMs}, with other limits. */
export function intervalFromMs(text: string, minMs: number, maxMs = DAY_MS): number {
  const ms = Math.round(parseDurationMs(text) ?? NaN);
  if (ms >= minMs && ms <= maxMs) return ms;
  const limits = `from ${minMs}ms to ${(24 * maxMs) / DAY_MS}h`;
  throw new InvalidArgumentError(`Must be a duration such as 5s or 1h30m, ${limits}.`);
}

/** How long a result is cached, in milliseconds. Zero turns the cache off. */
export function cacheTtlMs(text: string): number {
  const ms = parseDurationMs(text);
  if (ms !== undefined) return Math.round(ms);
  throw new InvalidArgumentError('Must be a duration such as 30s or 5m, or 0 for no cache.');
}

/** An interval of whole seconds, such as `6h` or `1h30m`, in milliseconds. */
export function longIntervalMs(text: string): number {
  const ms = parseDurationMs(text) ?? NaN;
  if (ms >= 1_000 && ms <= 365 * DAY_MS) return Math.round(ms / 1_000) * 1_000;
  throw new InvalidArgumentError('Must be a duration such as 30m, 1h30m or 1d, from 1s to 365d.');
}

/** A parser for the words of a table, in any case: etcdctl has them in capitals. */
function wordOf<T>(words: Readonly<Record<string, T>>): (text: string) => T {
  const names = Object.keys(words);
  const sentence = `Must be ${names.slice(0, -1).join(', ')} or ${String(names.at(-1))}.`;
  return (text) => {
    const name = text.toLowerCase();
    if (!Object.hasOwn(words, name)) throw new InvalidArgumentError(sentence);
    return words[name] as T;
  };
}

/** What a list is sorted by, in the words of etcdctl. */
export const sortTarget = wordOf({
  key: 'key',
  version: 'version',
  create: 'createRevision',
  modify: 'modRevision',
  value: 'value',
} as const satisfies Record<string, SortTarget>);

/** The direction in which a list is sorted, in the words of etcdctl. */
export const sortOrder = wordOf({ ascend: 'ascending', descend: 'descending' } as const);

/** A port; 0 asks for any that is free. */
export const port = wholeNumber(0, 65_535);

/** How many replicas: an odd number, since an even one tolerates no more failures. */
export function replicaCount(text: string): number {
  const value = Number(text);
  if (![1, 3, 5, 7].includes(value)) {
    throw new InvalidArgumentError('Must be 1, 3, 5 or 7.');
  }
  return value;
}

/** `host:port`. */
export function address(text: string): string {
  if (parseAddress(text) === undefined) {
    throw new InvalidArgumentError('Must be host:port, with IPv6 hosts in brackets.');
  }
  return text;
}

/** `host:port,host:port`, each of which may be an `http` or `https` URL. */
export function addressList(text: string): readonly string[] {
  const parts = text.split(',').map((part) => part.trim());
  return parts.flatMap((part) => (part.includes('://') ? etcdUrls(part) : address(part)));
}

/** `http://host:port,…`. */
export function etcdUrls(text: string): readonly string[] {
  return text.split(',').map((part) => {
    const [, at = ''] = /^https?:\/\/(.+)$/.exec(part.trim()) ?? [];
    if (parseAddress(at) === undefined) {
      throw new InvalidArgumentError('Must be http://host:port or https://host:port.');
    }
    return part.trim();
  });
}

/** A host name or IP address to listen on. */
export function host(text: string): string {
  if (!/^[A-Za-z0-9.:_-]+$/.test(text)) {
    throw new InvalidArgumentError('Must be an IP address or a host name.');
  }
  return text;
}

/** Adds the names of one `--tls-san` to those before. */
export function nameList(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, ...text.split(',').map((name) => host(name.trim()))];
}

/** 16 hex digits. */
export function hexId(text: string): string {
  if (!isHexId(text)) throw new InvalidArgumentError('Must be 16 lower-case hex digits.');
  return text;
}

/** A member's name; it becomes part of paths and certificates. */
export function memberName(text: string): string {
  if (!/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(text)) {
    throw new InvalidArgumentError('Must be lower-case letters, digits and dashes.');
  }
  return text;
}

/** `name=host:port,name=host:port,…`, or `name/id=host:port`: all members of a cluster. */
export function memberList(text: string): readonly NamedMember[] {
  const members = text.split(',').map((part): NamedMember => {
    const [who = '', at = ''] = part.trim().split('=', 2);
    const [name = '', id] = who.split('/', 2);
    const member = { name: memberName(name), address: address(at) };
    return id === undefined ? member : { ...member, memberId: hexId(id) };
  });
  if (new Set(members.map((member) => member.name)).size < members.length) {
    throw new InvalidArgumentError('Member names must be unique.');
  }
  return members;
}

/** `true` or `false`, as flags of Kubernetes have it. */
export function trueOrFalse(text: string): boolean {
  if (text !== 'true' && text !== 'false') {
    throw new InvalidArgumentError('Must be true or false.');
  }
  return text === 'true';
}

/** A URL with https and nothing after the path: what tokens name as their issuer. */
export function issuerUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol !== 'https:' || url.search !== '' || url.hash !== '') {
    throw new InvalidArgumentError('Must be an https URL without a query or fragment.');
  }
  return text;
}

/** Adds the file of one flag to those before. */
export function fileList(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text];
}

/** The path of a local file or directory. */
export function localPath(text: string): string {
  const problem = pathProblem(text);
  if (problem !== undefined) throw new InvalidArgumentError(problem);
  return text;
}

/** Adds `NAME=COMMAND` to those before. */
export function namedCommands(
  text: string,
  before: Readonly<Record<string, string>> = {},
): Readonly<Record<string, string>> {
  const [, name, command] = /^([^=]+)=(.+)$/s.exec(text) ?? [];
  if (name === undefined || command === undefined) {
    throw new InvalidArgumentError('Expected NAME=COMMAND, such as example.com/op=./bin/manager.');
  }
  if (Object.hasOwn(before, name)) throw new InvalidArgumentError(`${name} already has a command.`);
  return { ...before, [name]: command };
}

/** Reads `A=true`, with the spellings of a boolean that Go takes. Undefined if it is malformed. */
export function toggleOf(text: string): readonly [name: string, isOn: boolean] | undefined {
  const [, name, value] =
    /^([^=\s]+)\s*=\s*([01tfTF]|true|True|TRUE|false|False|FALSE)$/.exec(text) ?? [];
  return name === undefined || value === undefined ? undefined : [name, /^[1t]/i.test(value)];
}

/** Adds `A=true,B=false` to those before. The last value of a name counts. */
export function toggles(
  text: string,
  before: Readonly<Record<string, boolean>> = {},
): Readonly<Record<string, boolean>> {
  const pairs = commaList(text).map((each) => {
    const pair = toggleOf(each);
    if (pair !== undefined) return pair;
    throw new InvalidArgumentError(`Expected NAME=true or NAME=false, but got "${each}".`);
  });
  return { ...before, ...Object.fromEntries(pairs) };
}

/** Adds the comma-separated values of one flag to those before. An empty flag adds none. */
export function commaList(text: string, before: readonly string[] = []): readonly string[] {
  const values = text.split(',').map((value) => value.trim());
  return [...before, ...values.filter((value) => value !== '')];
}
