/** Takes an image from the tool that built it. */
import { rmSync } from 'node:fs';
import { spawnSync } from '../../base/node/process/child-process';
import { splitWords } from '../../base/encoding/shell';
import { CommandError } from '../../base/failure';
import { systemCode } from '../../base/node';
import { CONTAINER_TOOLS, namedContainerTool, saveArguments } from '../images/pull/tools';

/** Saves an image to `file`, with the tool that `env` names, or else the first that has it. */
export function saveImage(image: string, file: string, env: NodeJS.ProcessEnv): void {
  const chosen = namedContainerTool(env);
  const failures = [];
  for (const tool of chosen ? [chosen] : CONTAINER_TOOLS) {
    const words = splitWords(tool);
    const [program = '', ...args] = [...words, ...saveArguments(words, image, file)];
    rmSync(file, { force: true });
    const { status, error, stderr } = spawnSync(program, args, { env, encoding: 'utf8' });
    if (status === 0) return;
    const reason =
      systemCode(error) === 'ENOENT' ? 'not on PATH' : (error?.message ?? stderr.trim());
    failures.push(`\n  ${tool}: ${reason}`);
  }
  throw new CommandError(`image: "${image}" not present locally${failures.join('')}`);
}
