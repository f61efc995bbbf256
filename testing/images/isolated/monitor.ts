/** Reports the differences from a cluster that matter only once a container does something. */
import type { Container } from '../level';
import type { Recipe } from './recipe';

/** Observes one container. */
export interface Monitor {
  readonly onExec: (command: readonly string[]) => void;
  readonly afterExec: () => void;
  readonly onOutput: Container['onOutput'];
  /** Returns the function to call after the exit, while the container's files still exist. */
  readonly start: () => () => void;
}

const CHECK_INTERVAL_MS = 2000;
/** A program's complaint in the log, which shows that a script has run it. */
const COMPLAINT = /^([\w-]+): .*(?:denied|not permitted|failure)/gm;

/** The monitor calls the container's `onWarning`. */
export function monitorOf(recipe: Recipe, { onWarning, onOutput }: Container): Monitor {
  const onExec = (command: readonly string[]): void =>
    recipe.warningsOf?.(command).forEach((each) => onWarning?.(each, false));
  const checkWrites = (): void =>
    recipe.deniedWrites?.().forEach((each) => onWarning?.(each, true));
  return {
    onExec,
    afterExec: checkWrites,
    onOutput: (chunk) => {
      onOutput(chunk);
      for (const [, name = ''] of Buffer.from(chunk).toString('latin1').matchAll(COMPLAINT))
        onExec([name]);
    },
    start: () => {
      onExec(recipe.command);
      const timer = recipe.deniedWrites && setInterval(checkWrites, CHECK_INTERVAL_MS).unref();
      return () => {
        clearInterval(timer);
        checkWrites();
      };
    },
  };
}
