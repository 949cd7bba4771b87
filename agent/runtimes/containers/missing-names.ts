// The engine starts a container with the names of services that it was created with, and the agent adds later ones only afterwards
// (network/names/container-hosts.ts). That is too late for a program that needs one at its start, so its container is not kept.

import type { Engine } from '../../../src/platform/engine/engine.ts';
import type { ContainerBody } from './container-body.ts';
import { outputOf } from './exec.ts';
import type { ContainerState } from './live-container.ts';

/** A program that fails within this time has failed at its start. */
const startMs = 10_000;

const hostOf = (entry: string): string => entry.split(':')[0] ?? '';

/** Whether it has failed at its start, and lacks a name that its variables, command or last output mention. `body`: of a new one. */
export async function failedForName(
  engine: Engine,
  { Id, State, HostConfig }: ContainerState,
  { HostConfig: host, ...config }: ContainerBody,
): Promise<boolean> {
  const ranMs = Date.parse(State.FinishedAt ?? '') - Date.parse(State.StartedAt ?? '');
  const hasFailed = State.ExitCode > 0 && State.ExitCode < 128 && ranMs >= 0 && ranMs < startMs;
  const { ExtraHosts = [] } = host as { readonly ExtraHosts?: readonly string[] };
  const had = new Set(HostConfig?.ExtraHosts?.map(hostOf));
  const missing = ExtraHosts.map(hostOf).filter((name) => !had.has(name));
  if (!hasFailed || missing.length === 0) return false;
  const output = await engine
    .open({ path: `/containers/${Id}/logs?stdout=1&stderr=1&tail=100` })
    .then(outputOf)
    .catch(() => ''); // Its log driver may keep nothing.
  const text = JSON.stringify(config) + output;
  return missing.some((name) => text.includes(name));
}
