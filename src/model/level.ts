// Feature levels: the behaviour that all members of a cluster support while they run different builds.
//
// L1. A cluster has one active level. It is part of the replicated state, only rises, and is 1 in a cluster that never raised it.
// L2. Each peer announces the highest level that its build supports; a build supports all levels below. The leader raises the active
//     level once every member supports the higher one (control/level-raise.ts).
// L3. What apply writes into rows depends on the active level, never on the build: peers of different builds that apply the same log
//     must have equal state hashes. New commands, row fields and behaviour of apply belong to a new level.
// L4. A state at a level above 1 is stored in a format that older builds refuse (`formatAt`).
//
// Level 1: the first release. CHANGELOG.md lists the features of each later level.

/** The highest level that this build supports. */
export const supportedLevel = 5;

/** The level of builds that announce none. */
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
