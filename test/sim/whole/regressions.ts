// Seeds that once failed, run before all others. A change of the simulator changes the events that a seed leads to, so unit tests
// hold each fault as well.

/** These failed when all peers ran one build, and so they run with the old one. */
export const seedsOfOldBuild: readonly number[] = [
  // The same copy of a superblock was damaged at two starts in a row: the second run got the number of the first.
  61,
  // A disk that replaced a lost one, and was lost before it voted, could not be replaced: the old voter still had its name.
  92,
  // A write that was refused late waited for another leader beyond the time that a request has.
  136,
  // A message that was queued before a process slept renewed the leader's lease: two leaders could decide at once.
  439,
  // Each run numbered its forwarded writes from 1: a late answer to a write of the last run acknowledged another write.
  1407,
  1641,
  // The simulation itself: it put an old copy of a disk back where no peer remembered the runs of that disk.
  1795275308,
  // A run was announced while only one copy of the superblock held it: an old copy of the disk could pass for the disk.
  1795276016,
  // An alarm that a full queue dropped was not sent again: a leader refused all writes because of a disk that had room.
  1795276046,
];

export const wholeRegressionSeeds: readonly number[] = [
  ...seedsOfOldBuild,
  // A crashed replica gave up its node as soon as it was asked to stop, while its disconnected agent started it again.
  2034199944,
  // A node that had been given up returned, and started an `apart` replica beside one that it was still stopping.
  312,
  // A wiped peer told an agent the founders, and the agent forgot the only member.
  1852,
  // The checker expected a rollout to complete that had missed its deadline while its node was silent.
  916682877,
  // While the log's time was ahead of the leader's clock, each rollout missed its deadline at once.
  496209965,
];

export const appRegressionSeeds: readonly number[] = [
  // A replica whose image was still unknown made a start-first rollout stop first, and so stopped one that had returned.
  14,
  // A replica that never got ready kept the last good version from starting, after the step of the next revision had failed.
  15,
  32,
  // An app that had moved during a failed rollout moved again because of the missing image, and stopped its last good version.
  52,
  // An app could not return to its working replicas, because a step ran on its new node.
  58,
  // With `recreate`, a replica that had returned stopped for a last good version that was only starting.
  103,
  // A replica of an overtaken revision kept running next to the last good version.
  112,
  // The checker expected a rollout to complete that had missed its deadline while its node was silent.
  239,
  // An app that had returned to its working replica moved again, because the image of its step was missing.
  455,
  // The checker expected an app to return to a replica that had started unseen.
  1_754_637_529,
];
