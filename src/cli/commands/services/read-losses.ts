// Compares a deployment from this machine with the app that runs in the cluster.

import type { OrionClient } from '../../../client/index.ts';
import { type Change, type Loss, lossesOf } from '../../../importing/losses.ts';
import type { StoredValue } from '../../../model/commit-plan.ts';
import type { Environment } from '../../connection/context-file.ts';
import { findObject } from '../inspect/observe.ts';
import { ownerOf, programsIn } from './start-owner.ts';
import { mayChangeSecret } from './stored-values.ts';

interface Deployed extends Pick<Change, 'manifests' | 'unset' | 'converted'> {
  readonly app: string;
  readonly stored: readonly StoredValue[];
}

export async function readLosses(
  client: OrionClient,
  { app, stored, ...change }: Deployed,
  env: Environment,
): Promise<readonly Loss[]> {
  const running = (await programsIn(client)).filter((one) => ownerOf(one) === app);
  const changedSecrets: string[] = [];
  const settings = new Map<string, { readonly old: string; readonly value: string }>();
  for (const value of running.length > 0 && change.unset.length > 0 ? stored : []) {
    const { kind, name, data } = value;
    if (kind === 'setting') {
      const old = (await findObject(client, 'settings', name))?.spec.data;
      if (old !== undefined) settings.set(name, { old, value: data });
    } else if (await mayChangeSecret(client, value, env)) changedSecrets.push(name);
  }
  return lossesOf({ ...change, running, changedSecrets, settings });
}
