/**
 * Starts the thread of `restoreStore` from the bundle of the `keelson` command. That has the code
 * for etcd's backups, which a member's bundle is spared.
 */
import { runWithCompiledCode } from '../../../../base/node/compiled-code';
import { builtPath } from '../../../../base/node/package-info';

runWithCompiledCode(builtPath('bin/main.js'), 'restore');
