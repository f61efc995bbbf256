/** Runs what the command line says; a failure is one sentence. */
import { ignoreStraySignals } from '../base/node/stray-signals';
import { runToEnd } from './early-end';
import { buildProgram } from './program';

ignoreStraySignals();
runToEnd(process.argv.slice(2), () => buildProgram().parseAsync());
