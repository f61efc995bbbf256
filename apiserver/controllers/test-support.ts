/** Controllers that run apart from their API server, so that a test decides what they know. */
import { Scheduler } from '../../base/async/scheduler';
import { readApiFile } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import { STILL_CLOCK } from '../../base/test-support/still-clock';
import { Loopback } from '../loopback';
import { builtinResources } from '../registry';
import { loadBuiltinTypes } from '../schema';
import type { TestApi } from '../test-support/test-api';
import { Controllers, type ControllersOptions } from './controllers';

function builtinTypes(): ReturnType<typeof loadBuiltinTypes> {
  const read = (name: string): unknown => JSON.parse(readApiFile(name));
  return loadBuiltinTypes({
    resources: read('resources.json'),
    schemas: () => read('schemas.json'),
    messages: () => read('proto.json'),
  });
}

/** The resources that every server has. */
export function builtins(): ReturnType<typeof builtinResources> {
  return builtinResources(builtinTypes());
}

/** Controllers that are clients of `api`. The caller runs and stops them. */
export function separateControllers(
  api: TestApi,
  options: Pick<ControllersOptions, 'name' | 'names' | 'resources' | 'leadership'>,
): Controllers {
  const client = new Loopback();
  client.connect(api.server.handle);
  return new Controllers({
    client,
    clock: api.clock,
    realClock: api.clock,
    logger: nullLogger,
    keptObjects: [],
    types: builtinTypes(),
    random: new SeededRandom(options.name),
    uid: '1',
    scheduler: new Scheduler(STILL_CLOCK),
    ...options,
  });
}
