// Bounds and timing of followed repositories.

export const gitLimits = {
  repositoriesMax: 100,
  /** Leaves space for the branch in the owner of a preview. */
  nameCharsMax: 50,
  everySecondsMin: 2,
  everySecondsDefault: 60,
  everySecondsMax: 86_400,
  /** The least time between the end of a poll and a poll that a webhook requests. */
  wakeMs: 1_000,
  /** After a failed poll or commit status. A repository with a shorter interval keeps that. */
  retry: { baseMs: 2_000, maxMs: 3_600_000 },
  /** The first poll waits this long for a node with git, because agents reconnect after an election. */
  connectMs: 20_000,
  nodesTriedMax: 3,
  /** Of requests that plan a repository: how many at a time, and how long each may take. */
  plansMax: 2,
  planMs: 300_000,
  /** For a majority to copy the archives of a commit. */
  copyMs: 300_000,
  /** Of the reason for a failure, and of all notes of a deployment. */
  messageCharsMax: 2_048,
  /** The losses that one consent covers, and the length of each. Further ones are shown afterwards. */
  lossesMax: 64,
  lossCharsMax: 400,
  /** The losses that are accepted for one deployment. The oldest is dropped. */
  acceptedMax: 1_024,
  /** Commit statuses that wait for the forge. The oldest is dropped. */
  unreportedMax: 32,
  /** Of one repository, including expired previews. */
  deploymentsMax: 256,
  previewsDefault: 5,
  previewsMax: 20,
  previewSecondsDefault: 7 * 86_400,
} as const;
