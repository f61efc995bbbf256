/** Runs what the command line says; a failure is one sentence. */
import { ignoreStraySignals } from '../base/node/process/stray-signals';
import { runToEnd } from './early-end';
import { requireUtf8 } from './flags/utf8-arguments';
import { buildProgram } from './program';

ignoreStraySignals();
const words = process.argv.slice(2);
runToEnd(words, async () => {
  requireUtf8(words);
  return buildProgram().parseAsync();
});
