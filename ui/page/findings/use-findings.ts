/** Polls the findings for the whole page. */
import { useRef } from 'preact/hooks';
import type { FindingPage } from '../../../apiserver/control/inspection/contract';
import { get } from '../data/api';
import { useLive, type Live } from '../data/use-live';

const INTERVAL_MS = 2000;
/** The pause between polls, as a multiple of the time of a read, which visits every Pod. */
const PAUSE_FACTOR = 20;

/** The value is null if the server keeps no findings. */
export function useFindings(server: string): Live<FindingPage | null> {
  const lastReadMs = useRef(0);
  return useLive(`findings ${server}`, INTERVAL_MS, async function* (_previous, signal) {
    const startMs = performance.now();
    const query = { server, workloads: true, settleMs: 0 };
    yield await get('findings', query, signal);
    const readMs = performance.now() - startMs;
    // One slow read may have waited for a failover, and says nothing about the size.
    const pauseMs = PAUSE_FACTOR * Math.min(readMs, lastReadMs.current) - INTERVAL_MS;
    lastReadMs.current = readMs;
    if (pauseMs > 0) await new Promise((resolve) => setTimeout(resolve, pauseMs));
  });
}
