/** What a salvage concludes from the entries around a hole in the WAL. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { fromUtf8 } from '../../base/encoding/bytes';
import { seal } from '../../base/encoding/sealed-json';
import { ANONYMOUS } from '../../store/auth';
import type { CommandBody, CommandOrigin } from '../../store/command';
import { edit, ENABLE_AUTH, put } from './test-support/salvage-scenarios';
import { MemberCopy, MemberWriter } from './test-support/salvaged-member';

t.test(
  'a hole in the WAL needs --allow-auth-off only after a sign of authentication',
  async (t) => {
    const directory = t.testdir();
    let count = 0;
    const [addRoot, ...enable] = ENABLE_AUTH as [CommandBody, ...CommandBody[]];
    const asRoot = { ...put(2, 'secret'), caller: { user: 'root', authRevision: 9 } };
    type Writes = readonly (CommandBody & CommandOrigin)[];
    const salvage = async (stored: Writes, lost: Writes, later: Writes, record?: string) => {
      const writer = await MemberWriter.open(join(directory, String(count++)));
      await writer.write(put(0, 'stored'), ...stored);
      await writer.merge();
      writer.kill();
      // A batch of the WAL has 16 entries.
      const filler = Array.from({ length: 16 }, () => put(3, 'filler'));
      await writer.write(put(1, 'lost'), ...lost, ...filler, ...later, put(4, 'last'));
      await writer.stop();
      const copy = new MemberCopy(writer.root);
      if (record !== undefined) fs.writeFileSync(join(copy.root, 'member.json'), record);
      for (const path of fs.globSync(join(copy.root, 'wal', '*.wal'))) {
        edit(path, (bytes) => {
          const from = bytes.indexOf('<lost>');
          if (from >= 0) bytes.fill(0x55, from, bytes.indexOf('<filler>'));
        });
      }
      return copy.salvage(false);
    };
    const callers = [ANONYMOUS, { user: 'common name', authRevision: 1 }];
    const unchecked = callers.map((caller) => ({ ...put(4, 'earlier'), caller }));
    const never = await salvage([], [], unchecked);
    t.same([never.report.isComplete, never.keys.has('/k/001'), never.keys.size], [false, false, 3]);
    const refusal = /hides whether authentication was on/;
    const seen = fromUtf8(seal({ phase: 'running', authSeen: { clusterId: '', index: 1 } }));
    await t.rejects(salvage([], ENABLE_AUTH, [], seen), refusal, 'the record');
    await t.rejects(salvage([], ENABLE_AUTH, [], '{'), refusal, 'a damaged record');
    await t.rejects(salvage([addRoot], enable, []), refusal, 'root');
    await t.rejects(salvage([], ENABLE_AUTH, [asRoot]), refusal, "a user's write");
    await t.rejects(salvage([], [addRoot], enable), refusal, 'a later auth enable');
  },
);
