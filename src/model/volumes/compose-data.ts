// Data of a Compose project on a node, which only `orion start` by an admin can copy (src/server/dispatcher/compose-data.ts).

import type { Manifest } from '../command.ts';
import { volumeNamesOf } from '../services/volumes.ts';
import type { ComposeData } from './conversion-schema.ts';

export const volumesIn = (manifests: readonly Manifest[]): string[] => [
  ...new Set(manifests.flatMap(({ services }) => services).flatMap(({ spec }) => volumeNamesOf(spec))),
];

export function composeDataText(app: string, { node, containers, volumes }: ComposeData): string {
  const places = [
    ...volumes.map((name) => `volume ${name}`),
    ...containers.map((name) => `container ${name}`),
  ];
  return `${app} would start without the data that Compose has on ${node} (${places.join(', ')}). To copy it, stop the project there, and run \`orion start compose.yaml\` in its directory as an admin. For a separate app, give the app and its volumes other names.`;
}
