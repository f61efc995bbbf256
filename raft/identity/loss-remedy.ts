/**
 * What to do about a member of a cluster that has lost its data. It cannot know whether others have
 * lost theirs too, so the text has the step for either case.
 */
export function describeLossRemedy(replace: string, recovery: string): string {
  return (
    `It could vote twice, so it cannot rejoin. If its volume is missing, mount it. ${replace} ` +
    `That needs a quorum. If half of the members or more have lost their data, ${recovery}.`
  );
}
