// Requests as people write them, and what apply answers.

import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import type { Lab } from './lab.ts';

/** A request with the manifest of one owner, as people write it. */
export function asked(owner: string, spec: string, prune = false): CommandBody {
  const text = `{ apiVersion: orion/v1, kind: Config, metadata: { name: ${owner} }, spec: ${spec} }`;
  return { kind: 'manifest.apply', manifests: parseManifests(text, 'yaml'), prune };
}

export const service = (name: string, ports: string): string =>
  `{ name: ${name}, path: /srv, runtime: node, entry: a.js, ports: ${ports} }`;
export const web = service('web', '[{ name: http }]');

export const responseTo = (lab: Lab, body: CommandBody): unknown => {
  const result = lab.run(body);
  if (result.kind === 'applied') return result.changes.map(({ kind, name, action }) => [kind, name, action]);
  if (result.kind !== 'refused') return result;
  return [result.code, ...result.issues.map(({ path, message }) => `${path}: ${message}`)];
};
