/** What is compared of a response. */
import type { PlainResponse } from './send';

/** The parts of a response that are compared. */
export interface Shown {
  readonly status: number;
  readonly type: string;
  readonly body: string;
  readonly headers: string;
  readonly cors: string;
  readonly staysOpen: boolean | undefined;
}

interface Named {
  readonly name: string;
}

const HEADERS = ['allow', 'location', 'content-encoding', 'x-content-type-options'];

/** Masks what varies between two servers. */
export function shown({ status, headers, body, staysOpen }: PlainResponse): Shown {
  return {
    status,
    type: headers['content-type']?.replace('; escaping=underscores', '') ?? '',
    body: shownBody(body),
    headers: HEADERS.flatMap((name) => (name in headers ? `${name}: ${headers[name]}` : [])).join(),
    cors: headers['access-control-allow-origin'] ?? '',
    staysOpen,
  };
}

function shownBody(body: string): string {
  if (/^# HELP /.test(body)) return /^etcd_server_has_leader .*/m.exec(body)?.[0] ?? body;
  // The comparison of calls checks their results.
  if (/^\{"(header|result)"/.test(body)) return 'a result';
  if (!/^(\{"|\[\{)/.test(body)) return body;
  const json = JSON.parse(body) as Record<string, unknown>;
  // Newer gateways no longer repeat the message in `error`.
  if ('code' in json) return JSON.stringify([json['code'], json['message']]);
  // Members are listed by ID, which depends on their ports.
  if (Array.isArray(json)) json.sort((a: Named, b: Named) => a.name.localeCompare(b.name));
  const text = JSON.stringify(json, (key, value: unknown) =>
    /^(id|Now|etcdserver|etcdcluster)$/.test(key) ? typeof value : value,
  );
  return text.replace(/:\d+"/g, ':port"');
}
