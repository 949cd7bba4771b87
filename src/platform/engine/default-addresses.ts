// Asks an engine for the addresses to which it binds ports that name none (src/model/network/default-address.ts).

import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { bindingOption, type EngineAddresses, restrictedTo } from '../../model/network/default-address.ts';
import type { Engine } from './engine.ts';

interface Network {
  readonly Name: string;
  readonly Options?: Readonly<Record<string, string>> | null;
}

interface DaemonFile {
  readonly ip?: unknown;
  readonly 'default-network-opts'?: { readonly bridge?: Network['Options'] };
}

const daemonFile = '/etc/docker/daemon.json';

/** A user who may not use the engine's socket can usually read its configuration. Undefined if neither is possible. */
export const readDefaultAddresses = (engine: Engine): Promise<EngineAddresses | undefined> =>
  askEngine(engine)
    .catch(readDaemonFile)
    .catch(() => undefined);

async function askEngine(engine: Engine): Promise<EngineAddresses | undefined> {
  if ((await engine.kind()).podman !== undefined) return undefined; // It has no such option.
  const networks = await engine.ask<readonly Network[]>({ path: '/networks' });
  return {
    networks: networks.map(({ Name, Options }) => ({
      name: Name,
      address: restrictedTo(Options?.[bindingOption]),
    })),
    ofNewNetworks: await askForNewNetworks(engine).catch(() =>
      readDaemonFile().then(
        ({ ofNewNetworks }) => ofNewNetworks,
        () => undefined,
      ),
    ),
  };
}

/** Only a network shows `default-network-opts`. One that is just a configuration gets neither an interface nor a subnet. */
async function askForNewNetworks(engine: Engine): Promise<string | undefined> {
  const Name = `orion-defaults-${randomUUID()}`;
  const body = { Name, Driver: 'bridge', ConfigOnly: true };
  await engine.perform({ method: 'POST', path: '/networks/create', body });
  try {
    const { Options } = await engine.ask<Network>({ path: `/networks/${Name}` });
    return restrictedTo(Options?.[bindingOption]);
  } finally {
    await engine.perform({ method: 'DELETE', path: `/networks/${Name}` });
  }
}

async function readDaemonFile(): Promise<EngineAddresses> {
  const file = JSON.parse(await readFile(daemonFile, 'utf8')) as DaemonFile;
  return {
    networks: [{ name: 'bridge', address: restrictedTo(file.ip) }],
    ofNewNetworks: restrictedTo(file['default-network-opts']?.bridge?.[bindingOption]),
  };
}
