/** Raft's fixed limits. The configurable ones are in core/config.ts. */
export const RAFT_LIMITS = {
  /** Voters of one configuration; beyond it every commit waits for too many disks. */
  votersMax: 9,
  /** Learners of one configuration, regardless of `maxLearners`. */
  learnersMax: 9,
  /** Members that one change names. */
  memberChangesMax: 32,
  /** No real cluster reaches it, and it leaves room to increment a term safely. */
  termMax: 2 ** 48,
  /** Terms whose starts a member remembers (R73). It fixes the layout of the file `lineage`. */
  termStartsMax: 512,
  /** Entries of one append; bounds the work of one step whatever the size of the entries. */
  entriesPerMessageMax: 4_096,
  /** Appends to one follower in one Ready: the rest follows with the next. */
  appendsPerReadyMax: 16,
  /** Reads waiting on one member for the leader's response, and on the leader for a round. */
  pendingReadsMax: 65_536,
  /** Command of one entry; the largest request of the store with its header is below it. */
  entryBytesMax: 12 * 1024 * 1024,
  /** One frame between peers (`maxPayload`). */
  frameBytesMax: 16 * 1024 * 1024,
  /** Messages of one frame. */
  messagesPerFrameMax: 4_096,
  /** The send queue of one peer. Beyond it appends are dropped, newest first (N5). */
  peerQueueBytesMax: 32 * 1024 * 1024,
  peerQueueMessagesMax: 4_096,
  /** One batch of the log on disk; one larger entry forms its own batch. */
  walBatchBytesMax: 1024 * 1024,
  walBatchEntriesMax: 512,
  /**
   * Startup reads the newest segments and zero-fills two. With 64 MiB, three members on one machine
   * took half a second longer to start.
   */
  walSegmentBytes: 8 * 1024 * 1024,
} as const;
