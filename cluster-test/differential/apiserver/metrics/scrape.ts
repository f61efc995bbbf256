/** Reads a server's `/metrics`. */
import type { Server } from '../servers/server';

export type Labels = Readonly<Record<string, string>>;

/** One metric. A histogram's series have its counts. */
export interface Family {
  readonly type: string;
  readonly buckets: Set<string>;
  /** By the text of their labels, in the order of the names. */
  readonly series: Map<string, { readonly labels: Labels; readonly value: number }>;
}

/** The metrics by name, including those without a series. */
export async function scrape(server: Server): Promise<ReadonlyMap<string, Family>> {
  const headers = { accept: 'text/plain' };
  const { text } = await server.send({ method: 'GET', path: '/metrics', headers, body: '' });
  const families = new Map<string, Family>();
  for (const part of text.split(/^# TYPE /m).slice(1)) {
    const [head = '', ...lines] = part.split('\n');
    const [name = '', type = ''] = head.split(' ');
    const family: Family = { type, buckets: new Set(), series: new Map() };
    families.set(name, family);
    for (const line of lines.filter((each) => each.startsWith(name))) {
      const pairs = line.matchAll(/(\w+)="(.*?)"/g).map(([, key = '', value = '']) => [key, value]);
      const { le, ...labels } = Object.fromEntries([...pairs].sort()) as Labels;
      if (le !== undefined) family.buckets.add(le);
      else if (!line.startsWith(`${name}_sum`)) {
        const value = Number(line.split(' ').at(-1));
        family.series.set(JSON.stringify(labels), { labels, value });
      }
    }
  }
  return families;
}
