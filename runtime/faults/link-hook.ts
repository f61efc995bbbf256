/** Preloaded into each process of a `FaultyCluster`, so that it connects through the links. */
import { parseArgs } from 'node:util';
import { isMainThread } from 'node:worker_threads';
import { readLinkPorts } from './link-ports';
import { redirectDials } from './redirect-dials';

if (isMainThread) {
  const { values } = parseArgs({
    options: { 'data-dir': { type: 'string' }, name: { type: 'string' } },
    strict: false,
  });
  const ports = readLinkPorts(String(values['data-dir']), String(values.name));
  redirectDials((address) => ports[address]);
}
