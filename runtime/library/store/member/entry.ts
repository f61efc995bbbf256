/** Starts a member's helper from its bundle, with the code that an earlier start has compiled. */
import { runWithCompiledCode } from '../../../../base/node/compiled-code';
import { builtPath } from '../../../../base/node/package-info';
import { beginHelper } from '../../../../base/node/process/offload/begin';

beginHelper(() => {
  runWithCompiledCode(builtPath('runtime/library/store/member/worker.ts'), 'member');
});
