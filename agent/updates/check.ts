// Asks the registry of a service for a newer image, with the service's credentials and the engine's list of insecure registries.

import { BlockList, isIPv4 } from 'node:net';
import { join } from 'node:path';
import type { Engine } from '../../src/platform/engine/engine.ts';
import { exactReference } from '../../src/platform/engine/image-references.ts';
import { fileNameOfCredentials } from '../../src/platform/pki/credentials.ts';
import { callHelper } from '../../src/platform/process/call-helper.ts';
import { quickTool } from '../../src/platform/process/run.ts';
import type { BodyOf } from '../../src/protocol/agent/declare.ts';
import { checkRegistry, type FoundImage } from '../../src/protocol/agent/updates.ts';
import type { RegistryRequest } from './registry-main.ts';

interface EngineInfo {
  readonly RegistryConfig?: {
    readonly IndexConfigs?: Readonly<Record<string, { readonly Secure: boolean }>> | null;
    readonly InsecureRegistryCIDRs?: readonly string[] | null;
  } | null;
}

/** The time for the response to reach the leader. */
const slackMs = 10_000;

/** `directory`: the agent's. Rejects with a message for the user. */
export async function askRegistry(
  { directory, engine }: { readonly directory: string; readonly engine: Engine },
  { replica: { workload, secrets = {} }, question }: BodyOf<typeof checkRegistry>,
  signal: AbortSignal,
): Promise<FoundImage> {
  const image = exactReference(workload.image ?? '') ?? '';
  const [secret, used] = [workload.container?.credentials, workload.usedSecrets];
  const credentials = join(directory, fileNameOfCredentials);
  const request: RegistryRequest = {
    image,
    question,
    isInsecure: await isInsecure(engine, image.split('/')[0] ?? ''),
    login: secret === undefined || used === undefined ? undefined : { secret, credentials, used, secrets },
  };
  const { NODE_OPTIONS: _options, ...env } = process.env;
  const timeoutMs = checkRegistry.timeoutMs - slackMs;
  const output = await callHelper('registryCheck', request, { ...quickTool, env, signal, timeoutMs });
  const { found } = checkRegistry.responseSchema.shape;
  const { data } = found.safeParse(JSON.parse(output));
  if (data === undefined) throw new Error('the registry responds with an invalid tag or digest');
  return data;
}

/** Like Docker, it counts a registry on loopback as insecure. */
async function isInsecure(engine: Engine, host: string): Promise<boolean> {
  if (host === 'docker.io') return false;
  const name = host.replace(/:\d+$/, '');
  if (name === 'localhost' || name === '[::1]' || (isIPv4(name) && name.startsWith('127.'))) return true;
  const { RegistryConfig: config } = await engine.ask<EngineInfo>({ path: '/info' });
  const ranges = new BlockList();
  for (const [address = '', bits] of (config?.InsecureRegistryCIDRs ?? []).map((one) => one.split('/')))
    if (isIPv4(address)) ranges.addSubnet(address, Number(bits));
  return config?.IndexConfigs?.[host]?.Secure === false || (isIPv4(name) && ranges.check(name));
}
