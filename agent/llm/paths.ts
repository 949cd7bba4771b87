// Where named files are on a node, and how replicas get to see them.

import { join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import { hash128 } from '../../src/lib/hash.ts';
import type { NamedFile } from '../../src/model/services/named-file-schema.ts';
import { expandFiles } from '../../src/model/services/named-files.ts';
import { partsOf, partSuffix } from '../../src/model/services/split-files.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

export const filesDirectoryOf = (agentDirectory: string): string => join(agentDirectory, 'files');

const pathInContainer = (name: string): string => `/orion/files/${name}`;

/** A path under which a replica sees a file. */
interface FilePath {
  readonly sha256: string;
  /** Its name in the directory of files, which is a link unless it is the digest. */
  readonly entry: string;
  readonly inContainer: string;
}

/** The first path is that of `${files.NAME}`. A split model has its parts side by side, with the names that llama.cpp expects. */
function pathsOf(file: NamedFile, files: readonly NamedFile[]): readonly FilePath[] {
  const plain = { sha256: file.sha256, entry: file.sha256, inContainer: pathInContainer(file.name) };
  const parts = partsOf(file, files);
  if (!parts.every((part) => part !== undefined)) return [plain];
  const id = hash128(parts.map(({ sha256 }) => sha256).join());
  const split = parts.map(({ sha256 }, at) => {
    const suffix = `${partSuffix(at, parts.length)}.gguf`;
    return { sha256, entry: id + suffix, inContainer: pathInContainer(file.name + suffix) };
  });
  return [...split, plain];
}

export const filePathsOf = (files: readonly NamedFile[] = []): readonly FilePath[] =>
  files.flatMap((file) => pathsOf(file, files));

/** `assigned` with `${files.NAME}` expanded, and a container with a mount for each file, so that runtimes need not know them. */
export function withFilePaths(agentDirectory: string, assigned: Assigned): Assigned {
  const { workload } = assigned;
  const { namedFiles, command, args, env, usedSecrets, mounts = [] } = workload;
  if (namedFiles === undefined) return assigned;
  const isContainer = workload.runtime === 'container';
  const onNode = (entry: string): string => join(filesDirectoryOf(agentDirectory), entry);
  const paths = new Map(
    namedFiles.map((file) => {
      const { entry, inContainer } = present(pathsOf(file, namedFiles)[0], 'a file has a path');
      return [file.name, isContainer ? inContainer : onNode(entry)];
    }),
  );
  const expand = (text: string): string => expandFiles(text, paths);
  const fileMounts = filePathsOf(namedFiles).map(
    ({ sha256, inContainer }) =>
      ({ source: onNode(sha256), target: inContainer, readOnly: true, shared: true }) as const,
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
