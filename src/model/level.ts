// Feature levels: the behaviour that all members of a cluster support while they run different builds.
//
// L1. A cluster has one active level. It is part of the replicated state, and only rises. A new cluster begins at the level of its
//     build, which its genesis names.
// L2. A build runs at its own level and at that of the release before it. Each peer announces the higher one, and the leader raises the
//     active level once every member supports it (control/level-raise.ts).
// L3. What apply writes into rows depends on the active level, never on the build: peers of different builds that apply the same log
//     must have equal state hashes. New commands, row fields and behaviour of apply belong to a new level.
// L4. A state at a level above 1 is stored in a format that older builds refuse (`formatAt`).
// L5. Data below `oldestLevel` is migrated offline (src/server/offline/migrate.ts). Peers, agents and command lines below it are refused.

/** The highest level that this build supports. */
export const supportedLevel = 6;

/** The level of the previous release: the lowest at which this build runs, and that it accepts of other programs. */
export const oldestLevel = 5;

/** The release that brought {@link oldestLevel}. */
export const oldestRelease = '0.5.0';

/** The level of a state that names none. Clusters began with it up to release 0.5.0. */
export const firstLevel = 1;

/**
 * The format of a file that holds a state: `firstFormat` at level 1, and one higher for each level above. So the files of a cluster at
 * level 1 open in the first release.
 */
export const formatAt = (firstFormat: number, level: number): number => firstFormat + level - firstLevel;

/** A cluster has at most one object of the kind Upgrade. */
export const upgradeName = 'cluster';

/** Until an upgrade is complete, machines may have to return to a release that cannot open a higher level. */
export const holdsLevel = (upgrade: { readonly status: { readonly state: string } } | undefined): boolean =>
  upgrade !== undefined && upgrade.status.state !== 'complete';

/** Whether the log of a cluster begins with entries that this build cannot apply. */
export const beginsTooOld = (genesis: { readonly level?: number | undefined }): boolean =>
  (genesis.level ?? firstLevel) < oldestLevel;
