// Where named files are on a node, and how replicas get to see them.

import { join } from 'node:path';
import { expandFiles } from '../../src/model/services/named-files.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

export const filesDirectoryOf = (agentDirectory: string): string => join(agentDirectory, 'files');

export const pathInContainer = (name: string): string => `/orion/files/${name}`;

/** `assigned` with `${files.NAME}` expanded, and a container with a mount for each file, so that runtimes need not know them. */
export function withFilePaths(agentDirectory: string, assigned: Assigned): Assigned {
  const { workload } = assigned;
  const { namedFiles, command, args, env, usedSecrets, mounts = [] } = workload;
  if (namedFiles === undefined) return assigned;
  const isContainer = workload.runtime === 'container';
  const onNode = (sha256: string): string => join(filesDirectoryOf(agentDirectory), sha256);
  const paths = new Map(
    namedFiles.map(({ name, sha256 }) => [name, isContainer ? pathInContainer(name) : onNode(sha256)]),
  );
  const expand = (text: string): string => expandFiles(text, paths);
  const fileMounts = namedFiles.map(
    ({ name, sha256 }) =>
      ({ source: onNode(sha256), target: pathInContainer(name), readOnly: true, shared: true }) as const,
  );
  return {
    ...assigned,
    workload: {
      ...workload,
      ...(command !== undefined && { command: command.map(expand) }),
      args: args.map(expand),
      env: mapValues(env, expand),
      ...(usedSecrets !== undefined && {
        usedSecrets: {
          ...usedSecrets,
          env: mapValues(usedSecrets.env, (parts) =>
            parts.map((part) => (typeof part === 'string' ? expand(part) : part)),
          ),
        },
      }),
      ...(isContainer && { mounts: [...mounts, ...fileMounts] }),
    },
  };
}

const mapValues = <T>(record: Readonly<Record<string, T>>, change: (value: T) => T): Record<string, T> =>
  Object.fromEntries(Object.entries(record).map(([key, value]) => [key, change(value)]));
