/** Calls the inspection routes as the page does. */
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import type { ChangeLine, ChangesQuery, InspectionRoutes } from '../../apiserver/control';

export function pageClient(link: string) {
  const { origin, hash } = new URL(link);
  const headers = { authorization: `Bearer ${hash.replace('#token=', '')}` };

  async function open(route: string, query: object = {}) {
    const search = new URLSearchParams(query as Record<string, string>).toString();
    const response = await fetch(`${origin}/keelson/v1/${route}?${search}`, { headers });
    if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
    return response;
  }

  async function get<Route extends keyof InspectionRoutes>(
    route: Route,
    query?: InspectionRoutes[Route]['query'],
  ) {
    return (await (await open(route, query)).json()) as InspectionRoutes[Route]['response'];
  }

  /** Yields each batch without its `PROGRESS` line. */
  async function* batches(query: ChangesQuery) {
    const input = Readable.fromWeb((await open('changes', query)).body as ReadableStream);
    const lines: Exclude<ChangeLine, { type: 'PROGRESS' }>[] = [];
    try {
      for await (const text of createInterface({ input })) {
        const line = JSON.parse(text) as ChangeLine;
        if (line.type === 'PROGRESS') yield { lines: lines.splice(0), revision: line.revision };
        else lines.push(line);
      }
    } finally {
      input.destroy();
    }
    throw new Error(`The stream ended with ${JSON.stringify(lines)}`);
  }

  async function firstBatch(query: ChangesQuery) {
    for await (const batch of batches(query)) return batch;
    throw new Error('The stream was empty');
  }

  return { origin, headers, open, get, batches, firstBatch };
}

export type PageClient = ReturnType<typeof pageClient>;
