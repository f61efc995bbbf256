/** Reads the configuration that a stopped member has applied. */
import { StateStore } from '../store/state';
import { readStoppedMember } from '../backup/offline/open-member';

/** The IDs of the voters. Changes nothing in the directory. */
export function readVoters(directory: string): Promise<readonly string[]> {
  return readStoppedMember(directory, 'read', async ({ engines, clusterId }) => {
    const state = await StateStore.open({ engine: await engines.open(), clusterId });
    return state.applied().confState.voters;
  });
}
