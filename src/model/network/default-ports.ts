// The ports that the machines of a cluster use on each other by default. All but `discovery` are TCP.

export const defaultPorts = {
  api: 6_060,
  raft: 7_060,
  relay: 8_060,
  copies: 9_060,
  files: 9_160,
  mirrors: 9_260,
  discovery: 7_060,
} as const;

/** How many ports a program tries from `copies`, `files` or `mirrors` on. */
export const copyPortsTried = 100;

/** All that those programs may try. */
export const copyPorts = (): readonly number[] =>
  [defaultPorts.copies, defaultPorts.files, defaultPorts.mirrors].flatMap((first) =>
    Array.from({ length: copyPortsTried }, (_, at) => first + at),
  );
