/** Starts a member's thread from its bundle, with the code that an earlier start has compiled. */
import { runWithCompiledCode } from '../../../../base/node/compiled-code';
import { builtPath } from '../../../../base/node/package-info';

runWithCompiledCode(builtPath('runtime/library/store/member/worker.ts'), 'member');
