// Compose projects in the real state of a cluster, imported as `orion start` does it.

import { remoteCluster } from '../../src/importing/compose/translate/app.ts';
import type { Manifest } from '../../src/model/command.ts';
import { clusterFactsOf } from '../../src/model/commit-plan.ts';
import { importLabel } from '../../src/model/import-label.ts';
import type { Lab } from '../state/lab.ts';
import { ComposeApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

export const shop = `
services:
  front: { image: app, networks: [outer], ports: ['8080:80'] }
  web: { image: app, networks: [outer, backend] }
  db: { image: app, networks: [backend], ports: ['5432:5432'] }
networks: { outer: {}, backend: { internal: true } }
`;

interface Options {
  readonly isAdmin?: boolean;
  readonly engineInternals?: readonly string[];
}

export function imported({ state }: Lab, name: string, text: string, options: Options = {}): ComposeApp {
  const { isAdmin = true, engineInternals } = options;
  const facts = clusterFactsOf(name, {
    isSecure: true,
    voters: 3,
    services: [...state.services.values()],
    settings: [...state.settings.values()],
    volumes: [],
    stacks: { isAdmin, routes: [], level: state.level },
  });
  return new ComposeApp(
    folderWith({ 'compose.yaml': text }),
    { name, engineInternals },
    remoteCluster(facts),
  );
}

export const manifestOf = ({ manifest }: ComposeApp): Manifest => ({
  ...manifest,
  services: manifest.services.map((one) => ({ ...one, labels: { ...one.labels, [importLabel]: 'here' } })),
});

/** Returns the distinct actions. */
export function start(lab: Lab, name: string, text: string, options?: Options): readonly string[] {
  const manifests = [manifestOf(imported(lab, name, text, options))];
  const result = lab.run({ kind: 'manifest.apply', manifests, prune: false });
  if (!('changes' in result)) throw new Error(JSON.stringify(result));
  return [...new Set(result.changes.map(({ action }) => action))];
}

export const setIsolation = (lab: Lab, data: 'strict' | 'off'): unknown =>
  lab.run({ kind: 'setting.put', name: 'orion-isolation', data });
