// Finds a Traefik on this machine. It reads the labels of every container there, also on other networks.

import { shortNameOf } from '../../../importing/image-ports.ts';
import { isTraefik } from '../../../model/network/own-proxies.ts';
import { engineSocket } from '../../../platform/engine/engine-socket.ts';
import { Engine } from '../../../platform/engine/engine.ts';

interface Listed {
  readonly Names?: readonly string[] | null;
  readonly Image?: string;
  readonly Command?: string;
}

const listMs = 5_000;

/** The name of its container. A stopped one counts: users stop it to free its ports. Undefined also if no engine responds. */
export async function findLocalTraefik(): Promise<string | undefined> {
  const containers = await new Engine(() => engineSocket())
    .ask<readonly Listed[]>({ path: '/containers/json?all=1', timeoutMs: listMs })
    .catch(() => []);
  const found = containers.find(({ Image = '', Command = '' }) =>
    isTraefik(shortNameOf(Image), Command.split(' ')),
  );
  return found && (found.Names?.[0]?.replace(/^\//, '') ?? 'traefik');
}
