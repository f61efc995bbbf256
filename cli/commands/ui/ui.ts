/** `keelson ui`: prints the link, and serves the page until it is stopped. */
import { hasCode } from '../../../base/error';
import { ControlClient } from '../../../runtime/client/control/client';
import { findControlTarget, type TargetOptions } from '../../../runtime/client/control/target';
import { startUiServer } from '../../../runtime/client/ui/ui-server';
import type { UiTargets } from '../../../runtime/client/ui/upstream';
import { print } from '../../output/print';

export interface UiFlags extends TargetOptions {
  readonly port?: number;
}

/** Resolves after SIGINT or SIGTERM. */
export async function runUi(flags: UiFlags, preferredPort: number): Promise<void> {
  const target = findControlTarget(flags);
  // A stopped server or a missing permission is easier to understand here than in the page.
  await new ControlClient(target).call('GET', '', { idleTimeoutMs: 10_000 });
  // A later `kubectl config use-context` must not move the page to another cluster.
  const locate = (): UiTargets => findTargets({ ...flags, context: target.context });
  const server = await startUiServer(locate, flags.port ?? preferredPort).catch(
    (error: unknown) => {
      if (flags.port !== undefined || !hasCode(error, 'NETWORK_ADDRESS_IN_USE')) throw error;
      return startUiServer(locate);
    },
  );
  const stopped = new Promise((resolve) =>
    process.once('SIGINT', resolve).once('SIGTERM', resolve),
  );
  print(server.link);
  process.stderr.write(`Open this link to inspect ${target.url}. Press Ctrl-C to stop.\n`);
  await stopped;
  await server.close();
}

function findTargets(options: TargetOptions): UiTargets {
  const shared = findControlTarget(options);
  const servers = shared.backendContexts.map(
    (context) => [context, findControlTarget({ ...options, context })] as const,
  );
  return { shared, servers: new Map(servers) };
}
