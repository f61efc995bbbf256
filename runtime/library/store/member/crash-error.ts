/** What a program is told when the helper of its member ends unasked. */
import type { HelperEnding } from '../../../../base/node/process/offload/contract';
import { corrupt, finalError } from '../../../../store/errors';

/** How LevelDB aborts: at one of its assertions, or at an exception, as for an absurd length. */
const LEVEL_ABORT = /leveldb|terminat(e called|ing due to)/;
/** Node.js reports a full heap, which its native stack may show inside LevelDB's addon. */
const NODE_ABORT = /FATAL ERROR/;

/** LevelDB does not verify a block before it decodes it, and maps its files into memory. */
export function crashError(directory: string, { error, signal, output = '' }: HelperEnding): Error {
  const isLevelAbort = signal === 'SIGABRT' && LEVEL_ABORT.test(output) && !NODE_ABORT.test(output);
  if (signal === 'SIGBUS' || signal === 'SIGSEGV' || isLevelAbort) {
    const what = `its member has ended with ${signal}, as LevelDB does at a damaged block`;
    const doubt = 'A lack of memory can do that too, so first check it with keelson verify';
    return corrupt(directory, `${what}. ${doubt}`, error);
  }
  return finalError('STORE_STOPPED', error.message, error);
}
