// The limits and tuning constants of the copier.

import { KiB, MiB } from '../../../src/lib/limits.ts';

export const copierLimits = {
  /** The unit of hashing and transfer. Part of the index format. */
  blockBytes: 64 * KiB,
  /** The unit of a patch, and the blocks whose pages an owner remembers (pages.ts). */
  pageBytes: 8 * KiB,
  pagedBlocksMax: 262_144,
  /** The blocks of a pass that a holder compares with its copy, to write only their changed pages. */
  comparedBlocksMax: 256,
  /** A volume with fewer entries is walked, which takes less than a tenth of a second. */
  trackedEntriesMin: 4_000,
  /** With more changed paths between two copies, it is walked, too. */
  trackedChangesMax: 100_000,
  trackedLinksMax: 200_000,
  trackedDirectoriesMax: 1_000_000,
  /** A tracked volume is walked after the longer of these times, which takes about 0.2 % of a core. */
  slowCheckMs: 600_000,
  slowCheckMsPerEntry: 10,
  /** Data is kept as a full copy up to the smaller of these (sizes.ts). */
  smallBytes: 64 * MiB,
  smallShare: 0.05,
  /** The same where the alternative is not to keep all of it. */
  affordableBytes: 2_048 * MiB,
  affordableShare: 0.2,
  /** The share of the free space that any other full copy of kept data may take. */
  freeShare: 0.5,
  /** The blocks of kept data that a node asks for at once (entry-receiver.ts). */
  wantedBlocksMax: 1_024,
  /** A smaller file is saved whole when it is overwritten. */
  wholeFileBytes: MiB,
  /** A backlog is replaced once it has grown by this and by its own size (backlog.ts). */
  backlogBytes: 256 * MiB,
  backlogPassesMax: 1_000,
  /** The hashes of a file are in one frame, and in memory: 256 KiB for each GiB. */
  fileBytesMax: 1_024 * 1_024 * MiB,
  frameBytesMax: 272 * MiB,
  /** Eight times the longest path that Linux accepts. An index has each path in full. */
  pathBytesMax: 32 * KiB,
  /** The levels of a path that a tree keeps open, each with a file descriptor. */
  openLevelsMax: 256,
  volumesMax: 256,
  /** The digests that a commit names for one volume (ancestry.ts). */
  ancestorsMax: 32,
  /** The entries that a scan keeps in memory. */
  batchEntries: 1_024,
  /** The entries that a resumable copy (resumable-copy.ts) keeps in memory until their data is durable. */
  journalEntriesMax: 50_000,
  /** The files of one call of getfattr. */
  attributeFilesMax: 256,
  /** How long synchronous work keeps the event loop. */
  sliceMs: 10,
  /** A younger time stamp proves nothing: clocks are coarse, and a write sets it before it copies its data. */
  settleMs: 2_000,
  /** How far time stamps lag behind the clock. */
  tickMs: 20,
  /** How long data may stay in the page cache. A power cut can lose it, and keep its time stamp. */
  writebackMs: 600_000,
  /** With more changed files, a draft sends them first, since each reflink takes time in the pause. */
  clonesMax: 128,
  /** After a longer pause with reflinks, reading the changed files gets a try. */
  slowClonesMs: 1_000,
  /** Drafts repeat while they shrink and send more than `draftBytesMin`, so that little is left for the pause. */
  draftsMax: 5,
  draftBytesMin: 32 * MiB,
  /** Reading this much costs less than a pause, or a sync of the file system. */
  cheapReadBytes: 4 * MiB,
  /** A copy takes care to read a file of this size only once (G4 of capture.ts). */
  largeFileBytes: 32 * MiB,
  /** With more changed files, one sync of the file system is cheaper than one for each. */
  fileSyncsMax: 128,
  /** The default reserve is the smaller of these. */
  reserveBytes: 1_024 * MiB,
  reserveShare: 0.1,
  /** Replaces `reserveBytes` for earlier full copies of kept data, which must leave space for images and the growth of apps. */
  roomyBytes: 20_480 * MiB,
  /** Replaces `reserveBytes` for an owner, whose files are few and temporary: a volume must be able to leave a disk that fills up. */
  ownerReserveBytes: 256 * MiB,
  /** The reserve of inodes is the smaller of this and `reserveShare`. */
  reserveFiles: 4_096,
  /** How much is written between two checks of the free space. */
  reserveStepBytes: MiB,
  warningsMax: 8,
  pingMs: 5_000,
  silenceMs: 60_000,
  /** How long a holder that still responds may accept no data. */
  stallMs: 300_000,
  /** How long a holder waits for the owner to read its last message. */
  lingerMs: 5_000,
  /** How often a holder saves the time of an unchanged copy. */
  saveTimeMs: 3_600_000,
  /** How long a backup or a download may hold up other work on its copy (L5 of replication/holding.ts). */
  readerGraceMs: 600_000,
  /** With more differences, a verification reads the whole copy again. */
  suspectsMax: 10_000,
  /** The damaged files that an owner remembers, and those that a message names. */
  damagedFilesMax: 1_000,
  namedFilesMax: 8,
  /** A larger index gets its stamps only after the promotion (inheritance.ts). */
  inheritBytes: 2 * MiB,
  /** How long the failover of a group saves the files that kept data shares with its copies (detaching.ts). */
  detachMs: 60_000,
  /** It saves all files of an entry up to this size, which an SSD copies in that time. */
  databaseBytes: 8_192 * MiB,
  /** The directories in which a holder saves parts of the earlier generations of one copy. */
  savedBlockDirectoriesMax: 64,
} as const;
