/** Repeated warnings are bounded and counted. */
import t from 'tap';
import { nullLogger, type Logger } from '../../base/ports/logger';
import { ManualClock } from '../../base/test-support/manual-clock';
import { throttleWarnings } from './throttled-logger';

t.test('a flood across child loggers hides no other warning', (t) => {
  const lines: string[] = [];
  const root: Logger = {
    ...nullLogger,
    with: () => root,
    warn: (message, fields = {}) => lines.push([message, ...Object.values(fields)].join(' ')),
  };
  const clock = new ManualClock();
  const logger = throttleWarnings(root, clock);
  for (let resource = 0; resource < 100; resource++) logger.with({ resource }).warn('lost');
  logger.warn('other');
  t.same(lines.splice(0), ['lost', 'lost', 'lost', 'lost', 'lost', 'other']);
  clock.advance(60_000);
  logger.warn('lost');
  t.same(lines, ['suppressed repeated warnings lost 95', 'lost']);
  t.end();
});
