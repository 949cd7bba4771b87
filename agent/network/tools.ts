// Runs the programs that change the addresses, the routes and the firewall of the machine.

import { type RunOptions, quickTool, tryRun } from '../../src/platform/process/run.ts';
import { agentLimits } from '../limits.ts';

const packages = {
  ip: 'iproute2',
  nft: 'nftables',
  'iptables-restore': 'iptables',
  podman: 'podman',
} as const;

export const toolOptions = (): RunOptions => ({
  ...quickTool,
  env: { PATH: `${process.env['PATH'] ?? '/usr/bin:/bin'}:/usr/sbin:/sbin` },
  timeoutMs: agentLimits.namesCommandMs,
  graceMs: 0,
});

export const ip = (...args: readonly string[]): Promise<void> => configure('ip', args);
export const nft = (...args: readonly string[]): Promise<void> => configure('nft', args);

/** Rejects with a message for the user. */
export async function configure(
  program: keyof typeof packages,
  args: readonly string[],
  { input = '', env }: { readonly input?: string; readonly env?: NodeJS.ProcessEnv } = {},
): Promise<void> {
  const options = toolOptions();
  const { error } = await tryRun([program, ...args], { ...options, env: { ...env, ...options.env }, input });
  if (error?.kind === 'missing')
    throw new Error(`${program} is missing: install the package ${packages[program]}`);
  if (error !== undefined) throw new Error(`${program} failed: ${error.reason.split('\n')[0]}`);
}

/** Empty if the program is not installed. Rejects if it fails. */
export async function outputOf(...command: readonly string[]): Promise<string> {
  const { stdout, error } = await tryRun(command, {
    ...toolOptions(),
    outputBytesMax: agentLimits.networkListBytesMax,
  });
  if (error !== undefined && error.kind !== 'missing') throw error;
  return stdout;
}
