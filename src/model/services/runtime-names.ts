// Names of runtimes. Without zod: the command line, which starts in a moment, uses them.

/** Those that the first release knows: at feature level 1 there are no others. */
export const firstRuntimes = ['node', 'bun', 'deno', 'command'] as const;

export const runtimeNames = [...firstRuntimes, 'static', 'container', 'wasm'] as const;

export type RuntimeName = (typeof runtimeNames)[number];

export const isFirstRuntime = (name: RuntimeName): name is (typeof firstRuntimes)[number] =>
  firstRuntimes.some((one) => one === name);
