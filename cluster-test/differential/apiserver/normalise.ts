/** Masks what two correct servers choose differently: UIDs, times, addresses, generated names. */
import { textAt } from '../../../apiserver/machinery/fields';
import { isJsonArray, isJsonObject, parseJsonText } from '../../../apiserver/machinery/json';
import { JsonNumber, type Json } from '../../../apiserver/machinery/object';
import type { Response } from './servers/server';

/** A response that can be compared. */
export interface NormalResponse {
  readonly code: number;
  readonly warnings: readonly string[];
  readonly body: Json;
  readonly calls: Json;
  /** The content type, and whether JSON is indented. */
  readonly encoding: string;
}

/** Masked unless the case itself sent the value. Times in samples lie before 2025. */
const SERVER_CHOSEN: Readonly<Record<string, RegExp>> = {
  '<uid>': /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/g,
  '<now>': /20(?:2[5-9]|[3-9]\d)-\d\d-\d\dT[\d:]{8}Z/g,
  '<cluster IP>': /\b10\.(?:9[6-9]|10\d|11[01])\.\d+\.\d+/g,
  'kube-api-access-<suffix>': /kube-api-access-\w{5}/g,
  ':<node port>/': /:3\d{4}\//g,
};

/** A server may send these at any time. */
const PERIODIC_BOOKMARK = /^\{"type":"BOOKMARK"(?!.*initial-events-end).*\n?/gm;

const OPAQUE_FIELDS: ReadonlySet<string> = new Set(['resourceVersion', 'continue', 'token']);

/** A JSON document, the list of a watch's events, or else the text itself. */
export function parseBody(text: string): Json {
  const document = parseJsonText(text);
  if ('value' in document) return document.value;
  const events = parseJsonText(`[${text.trim().replaceAll('\n', ',')}]`);
  return 'value' in events ? events.value : text;
}

/** The outcomes of one case; `sent` is the text of its requests. */
export function normalise(
  responses: readonly Response[],
  sent: string,
  managers: ManagerMasking = {},
): readonly NormalResponse[] {
  const prefixes = [...sent.matchAll(/"generateName":"([^"]+)"/g)].map(([, prefix = '']) =>
    RegExp.escape(prefix.slice(0, 58)),
  );
  const generated = prefixes.map(
    (prefix) => new RegExp(`${prefix}[b-df-hj-np-tv-z2-9]{5}\\b`, 'g'),
  );
  const masks = [
    ...Object.entries(SERVER_CHOSEN),
    ...generated.map((pattern) => ['<generated name>', pattern] as const),
  ];
  const mask = (text: string): string =>
    masks.reduce(
      (rest, [label, pattern]) =>
        rest.replace(pattern, (hit) => (sent.includes(hit) ? hit : label)),
      text,
    );
  return responses.map(({ code, warnings, text, calls = '[]', contentType = '' }) => ({
    code,
    encoding: text.startsWith('{\n') ? `${contentType}, indented` : contentType,
    warnings: warnings.map(mask).sort(),
    body: maskFields(parseBody(mask(text.replace(PERIODIC_BOOKMARK, ''))), '', {
      sent,
      ...managers,
    }),
    calls: maskFields(parseBody(mask(calls)), '', { sent, ...managers }),
  }));
}

interface ManagerMasking {
  /** Managers are ordered by the second of their write, so this needs a second for each write. */
  readonly keepsManagerOrder?: boolean;
  readonly ignoredManagers?: RegExp;
}

interface Masking extends ManagerMasking {
  readonly sent: string;
}

function maskFields(value: Json, key: string, masking: Masking): Json {
  if (value instanceof JsonNumber) return `<number ${value.text}>`;
  if (isJsonArray(value)) {
    const items = value.map((item) => maskFields(item, key, masking));
    if (key !== 'managedFields') return items;
    const entries = Object.fromEntries(
      items
        .filter((entry) => masking.ignoredManagers?.test(textAt(entry, 'manager')) !== true)
        .map(byManager),
    );
    return masking.keepsManagerOrder === true
      ? { ...entries, order: Object.keys(entries).join() }
      : entries;
  }
  if (isJsonObject(value)) {
    return Object.fromEntries(
      Object.entries(value).map(([name, field]) => [
        name,
        maskFields(field ?? null, name, masking),
      ]),
    );
  }
  if (typeof value === 'number' && /nodePort$/i.test(key)) {
    return value < 30_000 || masking.sent.includes(String(value)) ? value : '<node port>';
  }
  if (typeof value !== 'string' || value === '') return value;
  if (key === 'cells' && /^(\d+s|\dm(\d+s)?)$/.test(value)) return '<age>';
  return OPAQUE_FIELDS.has(key) && !value.startsWith('<') ? `<${key}>` : value;
}

function byManager(entry: Json): [string, Json] {
  const identity = ['manager', 'operation', 'subresource', 'apiVersion'];
  return [`(${identity.map((field) => textAt(entry, field)).join(' ')})`, entry];
}
