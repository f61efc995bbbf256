/** The test kit's worker threads, which run from the bundle of the `keelson` command. */
import { builtPath } from '../base/node/package-info';
import { CallThread } from '../base/node/thread/call-thread';
import type { Methods } from '../base/node/thread/messages';

/** A program that `bin/programs.ts` can run in a thread. */
export type KitProgram = 'kit-server' | 'kit-cluster' | 'kit-explore';

export class KitThread<Calls extends Methods<Calls>> extends CallThread<Calls> {
  constructor(program: KitProgram, log?: (serverId: number, line: string) => void) {
    super(builtPath('testing/worker/entry.ts'), log, program);
  }
}
