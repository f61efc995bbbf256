/** Runs controllers for one leadership term: wires their declarations to informers and queues. */
import { childSignal } from '../../../base/async/child-signal';
import type { Clock } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';
import { groupResourceName } from '../../machinery/object';
import type { ResourceDefinition } from '../../registry';
import type { ResourceTable } from '../resource-table';
import { Client } from './client';
import type { Controller, ControllerContext, ControllerFactory } from './controller';
import { EventWriter } from './event-recorder';
import type { InformerParts } from './informer';
import { Informers } from './informers';
import { keyOf } from './keys';
import type { Kind } from './kinds';
import { watch, watchOwned, type Watch } from './watches';
import { WorkQueue, type ReconcileResult } from './work-queue';

/** What the controllers of a server share. */
export interface TermParts extends InformerParts {
  readonly resources: ResourceTable;
  /** The cluster's time, which tests may advance. */
  readonly clock: Clock;
  readonly random: Random;
  /** Listers use these in place of the kinds that controllers name, to keep less of each object. */
  readonly summaries?: readonly Kind[];
}

interface Term extends TermParts {
  readonly informers: Informers;
  readonly events: EventWriter;
}

const WORKERS = 8;

/** Creates the controllers, by name, and runs them until the signal aborts. */
export async function runTerm(
  factories: ReadonlyMap<string, ControllerFactory>,
  parts: TermParts,
  signal: AbortSignal,
): Promise<void> {
  const informers = new Informers(parts, parts.resources, parts.summaries);
  const events = new EventWriter(
    { ...parts, flow: parts.scheduler.background('events') },
    parts.random,
  );
  const term = { ...parts, informers, events };
  const runs = [...factories].map(([name, factory]) =>
    prepare(term, name, factory, childSignal(signal).signal),
  );
  informers.start(signal);
  await Promise.all([events.run(signal), ...runs.map((run) => run())]);
  await informers.ended();
}

/** Creates a controller and subscribes it. The result runs it, once the informers have started. */
function prepare(
  term: Term,
  name: string,
  factory: ControllerFactory,
  signal: AbortSignal,
): () => Promise<void> {
  const { informers, loopback, resources, clock, realClock, logger, activity } = term;
  const flow = term.scheduler.background(name);
  const client = new Client(
    async (request) => {
      // Hundreds of writes may begin together, and each has work to do before the server queues it.
      await flow.turn(signal);
      return loopback.send({ ...request, controller: name, flow, signal });
    },
    (kind) => informers.feeding(kind),
  );
  const work = (key: string): Promise<ReconcileResult> => controller.reconcile(key);
  const queue = new WorkQueue({ name, clock, logger, activity, flow, workers: WORKERS, work });
  const cached = new Set<string>();
  const lister: ControllerContext['lister'] = (kind) => {
    cached.add(groupResourceName(kind));
    return informers.lister(kind);
  };
  const recorder: ControllerContext['recorder'] = (source) => term.events.recorder(client, source);
  const random = term.random.fork(`${name} ${term.random.below(2 ** 30)}`);
  const isNeeded = (resource: ResourceDefinition): boolean =>
    cached.has(groupResourceName(resource)) || controller.observes?.concerns(resource) === true;
  const controller = factory({
    client,
    lister,
    catchUp: (resourceVersion, isWanted) =>
      informers.catchUp((each) => isNeeded(each) && isWanted(each), resourceVersion, signal),
    relist: (resource) => informers.relist(resource),
    recorder,
    queue,
    flow,
    resources,
    clock,
    realClock,
    random,
    logger,
    signal,
  });
  for (const each of watchesOf(controller, lister)) {
    cached.add(groupResourceName(each.kind));
    informers.onChange(each.kind, (previous, current) => {
      for (const key of each.keysOf(previous, current)) queue.add(key);
    });
  }
  const { observes, workers = WORKERS, retryMsMax, retryClock = realClock } = controller;
  if (observes !== undefined) informers.observe(observes);
  return async () => {
    await informers.whenListed(isNeeded);
    await queue.run(signal, { workers, retryMsMax, retryClock });
    await controller.close?.();
  };
}

function watchesOf(controller: Controller, lister: ControllerContext['lister']): readonly Watch[] {
  const { for: kind, owns = [], watches = [] } = controller;
  if (kind === undefined) return watches;
  const owned = owns.map((each) => watchOwned(each, lister(kind)));
  return [...watches, watch(kind, (object) => [keyOf(object)]), ...owned];
}
