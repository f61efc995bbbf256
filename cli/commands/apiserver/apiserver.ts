/** `keelson apiserver`: runs one in the foreground. */
import {
  startApiServer,
  type StartApiServerOptions,
} from '../../../runtime/apiserver/start-apiserver';
import type { LogOptions } from '../../../setup/settings/options';
import { limitApiServerHeap } from '../../../runtime/process-tuning';
import { runService } from '../../run-service';

/** Runs an API server until it is told to stop. */
export async function runApiServer(flags: StartApiServerOptions & LogOptions): Promise<void> {
  limitApiServerHeap();
  await runService(flags.name, flags, (context) => startApiServer(flags, context), {
    throttlesEvents: true,
  });
}
