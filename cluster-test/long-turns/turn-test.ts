/** Turns what a `TurnMonitor` measures into the assertions of a test file. */
import { TurnMonitor } from './turn-monitor';

/**
 * Runs a scenario, and then reports one assertion for each measurement. The file must not import
 * tap: its hooks make every promise several times as expensive, and cause long turns of their own.
 */
export function testTurns(scenario: (monitor: TurnMonitor) => Promise<void>): void {
  const monitor = new TurnMonitor();
  const fail = async (error: unknown): Promise<never> => {
    console.error(await monitor.stop().catch(() => 'nothing was measured'));
    throw error;
  };
  // A failure is left unhandled, so that it ends the process.
  void scenario(monitor)
    .catch(fail)
    .then(async () => {
      const verdicts = await monitor.stop();
      // eslint-disable-next-line @typescript-eslint/no-require-imports -- see above
      const { t } = require('tap') as typeof import('tap');
      for (const { text, culprit } of verdicts) {
        void t.test(text, (t) => {
          t.equal(culprit, undefined, `a long turn: ${culprit ?? 'none'}`);
          t.end();
        });
      }
    });
}
