// Names of runtimes. This file does not load zod, because the CLI uses it at startup.

/** The runtimes of the first release. */
export const firstRuntimes = ['node', 'bun', 'deno', 'command'] as const;

export const runtimeNames = [...firstRuntimes, 'static', 'container', 'wasm'] as const;

export type RuntimeName = (typeof runtimeNames)[number];

export const isFirstRuntime = (name: RuntimeName): name is (typeof firstRuntimes)[number] =>
  firstRuntimes.some((one) => one === name);

/** Whether its entry is a `wasi:http` component, rather than a WebAssembly program. */
export const isComponent = (workload: {
  readonly runtime: RuntimeName;
  readonly ports: readonly unknown[];
}): boolean => workload.runtime === 'wasm' && workload.ports.length > 0;
