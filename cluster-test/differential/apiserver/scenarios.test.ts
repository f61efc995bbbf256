/** keelson meets the expectations in `scenarios/`. No real server is needed. */
import t from 'tap';
import { play, SETUP_FAILED } from './play';
import { SCENARIOS } from './scenarios';
import { startKeelson } from './servers/keelson';

// The expectations are those of the latest version that was compared with a running server.
const started = startKeelson({ kubernetesVersion: '1.36' });
t.teardown(async () => (await started).close());

for (const suite of SCENARIOS) {
  if (!suite.cases.some(({ steps }) => steps.some(({ expect }) => expect))) continue;
  t.test(suite.name, async (t) => {
    const results = await play(await started, suite);
    for (const [i, { name, steps }] of suite.cases.entries()) {
      for (const [step, { code, text, warnings, calls }] of results[i]!.entries()) {
        const seen = [code, text.trim(), ...warnings, calls].join(' ').replaceAll('\\"', '"');
        if (code === SETUP_FAILED) throw new Error(`the setup failed: ${text}`);
        for (const pattern of steps[step]?.expect ?? []) t.match(seen, pattern, `${name}, ${step}`);
      }
    }
  });
}
