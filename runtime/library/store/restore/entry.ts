/**
 * Starts the helper of `restoreStore` from the bundle of the `keelson` command. That has the code
 * for etcd's backups, which a member's bundle is spared.
 */
import { runWithCompiledCode } from '../../../../base/node/compiled-code';
import { builtPath } from '../../../../base/node/package-info';
import { beginHelper } from '../../../../base/node/process/offload/begin';

// A thread has variables of its own.
process.env['KEELSON_HELPER'] = 'restore';
beginHelper(() => {
  runWithCompiledCode(builtPath('bin/main.js'), 'restore');
});
