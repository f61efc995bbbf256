/** `keelson apiserver`: runs one in the foreground. */
import {
  startApiServer,
  type StartApiServerOptions,
} from '../../../runtime/apiserver/start-apiserver';
import type { LogOptions } from '../../../runtime/options';
import { limitHeapGrowth } from '../../../runtime/replica/heap-growth';
import { runService } from '../../run-service';

/** The heap of a large cluster is mostly caches and watches, which leave little garbage. */
const OLD_GROWTH_PERCENT = 50;

/** Runs an API server until it is told to stop. */
export async function runApiServer(flags: StartApiServerOptions & LogOptions): Promise<void> {
  limitHeapGrowth(OLD_GROWTH_PERCENT);
  await runService(flags.name, flags, (context) => startApiServer(flags, context), {
    throttlesEvents: true,
  });
}
