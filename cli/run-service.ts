/**
 * What `keelson replica` and `keelson apiserver` have in common: a logger on standard error, a
 * channel to the supervisor, and the shutdown. A failed start or a bug is reported to the
 * supervisor in one sentence, and a bug is also logged with its stack.
 */
import { whenAborted } from '../base/async/abortable';
import { hasCode } from '../base/error';
import { describeFailure } from '../base/failure';
import {
  droppedLine,
  HeldDirectory,
  LineWriter,
  RealClock,
  StderrLogger,
  systemRandom,
} from '../base/node';
import { explainDenial } from '../base/node/disk/denial';
import { throttleWarnings } from '../base/node/log/throttled-logger';
import { ownDirectory } from '../setup/data-dir/own-directories';
import type { LogOptions } from '../setup/settings/options';
import { optimizeEarly } from '../runtime/process-tuning';
import type { RunningService, ServiceContext } from '../runtime/service';
import {
  openChildChannel,
  REMOVED_EXIT_CODE,
  type ChildChannel,
} from '../supervisor/children/child-channel';
import { exitAtOnce, hasHungFileCall, watchFileCalls } from './hung-exit';

/** A stop that takes longer than this is cut off: an orphan is worse than an unclean end. */
const STOP_MS = 15_000;
const LAST_LINES_MS = 500;

/** Runs a service until it is told to stop or fails, then ends the process. */
export async function runService(
  name: string,
  flags: LogOptions,
  start: (context: ServiceContext) => Promise<RunningService>,
  { throttlesEvents = false } = {},
): Promise<never> {
  process.title = `keelson ${name}`;
  const clock = new RealClock();
  const writer = new LineWriter({
    fd: 2,
    describeDropped: (count) => droppedLine(flags.logFormat, count),
  });
  const stderr = new StderrLogger({
    writer,
    level: flags.logLevel,
    format: flags.logFormat,
    wallMs: () => clock.wallMs(),
  }).with({ process: name });
  const logger = throttleWarnings(stderr, clock, {
    level: flags.logLevel,
    passesEvents: !throttlesEvents,
  });
  const channel = openChildChannel();
  const hasBeenHanging = watchFileCalls();
  const end = async (exitCode: number): Promise<never> => {
    // After a failure the service still runs, and must not do so any longer (R95).
    const isHung = exitCode === 0 ? await hasHungFileCall() : hasBeenHanging();
    if (isHung) logger.warn('exiting although a file operation has not returned');
    logger.close();
    await writer.flush(LAST_LINES_MS);
    if (isHung) exitAtOnce(exitCode);
    process.exit(exitCode);
  };
  const fail = (thrown: unknown): Promise<never> => {
    const error = explainDenial(thrown);
    const stack = error instanceof Error ? error.stack : undefined;
    logger.error(describeFailure(error), isExpected(error) ? {} : { stack });
    // A restart would take whatever is at the path. After a deletion, that is nothing.
    const isFinal = hasCode(error, 'DIRECTORY_LOST') && error.details['isDeleted'] !== true;
    channel.tell({ kind: 'failed', message: describeFailure(error), isFinal });
    return end(hasCode(error, 'STORE_MEMBER_REMOVED') ? REMOVED_EXIT_CODE : 1);
  };
  // A bug anywhere ends the process (R95): going on with half of an action done is worse.
  process.on('uncaughtException', (error) => void fail(error));
  process.on('unhandledRejection', (error) => void fail(error));
  try {
    const { random, seed } = systemRandom();
    logger.debug('random seed', { seed });
    const hint = (message: string): void => {
      logger.info(`hint: ${message}`);
      channel.tell({ kind: 'hint', message });
    };
    if (channel.directory !== undefined) {
      const held = HeldDirectory.hold(channel.directory.path, channel.directory.id);
      ownDirectory(held);
      held.watch(clock, (loss) => void fail(loss));
    }
    await serve({ clock, random, logger, hint }, channel, start, end);
  } catch (error) {
    return fail(error);
  }
  return end(0);
}

async function serve(
  context: ServiceContext,
  channel: ChildChannel,
  start: (context: ServiceContext) => Promise<RunningService>,
  end: (exitCode: number) => Promise<never>,
): Promise<void> {
  const { logger, clock } = context;
  const stopped = whenAborted(channel.stop).then(() => 'stop' as const);
  // Also a start that hangs ends when it is told to.
  const service = await Promise.race([start(context), stopped]);
  if (service === 'stop') return;
  channel.onRenewCertificates(() => void service.renewCertificates());
  channel.onBackupStatus((status) => service.reportBackups?.(status));
  const { addresses, metrics } = service;
  channel.tell({ kind: 'ready', addresses, ...(metrics !== undefined && { metrics }) });
  logger.info('ready', { address: addresses.join(' ') });
  optimizeEarly();
  const never = new Promise<void>(() => undefined);
  await Promise.race([stopped, service.ended ?? never]);
  logger.info('stopping');
  const cancel = clock.after(STOP_MS, () => {
    logger.error('graceful shutdown timed out; exiting');
    void end(1);
  });
  await service.close();
  cancel();
  logger.info('stopped');
}

/** Whether the error's message explains the failure. Any other error is logged with its stack. */
function isExpected(error: unknown): boolean {
  return error instanceof Error && !describeFailure(error).includes('this is a bug');
}
