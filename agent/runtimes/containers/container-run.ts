// A container's run file, which records the replica's last start for this agent and later ones.

import { isDeepStrictEqual } from 'node:util';
import { parseJson } from '../../../src/lib/json.ts';
import type { ImageId } from '../../../src/model/services/image-pin.ts';
import { replaceFile, writeDurably } from '../../../src/platform/fs/durable-file.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import type { Handle, ImageCheck } from '../runtime.ts';
import type { VolumeNames } from './container-body.ts';

export interface ContainerRun {
  readonly format: 1;
  /** The boot id of the kernel that ran it. */
  readonly boot: string;
  /** The container's id, recorded before it starts. */
  readonly container?: string;
  /** Of a container that is restarted: when its previous run began, in the engine's words. */
  readonly startedBefore?: string;
  /** See log-files.ts. An agent of 0.5.0, as after a rollback, reads the first in Podman's format. */
  readonly logPath?: string;
  readonly dockerLogPath?: string;
  readonly process?: Handle;
  /** The machine's count of OOM kills before the container started. */
  readonly memoryKills?: number;
  /** The containers whose namespaces it shares. */
  readonly owners?: readonly NamespaceOwner[];
  /** See `partsOf` of app-bridges.ts. */
  readonly parts?: string | undefined;
  /** See `fixedAddressesOf` of site.ts. */
  readonly fixed?: string | undefined;
  /** What the engine or the agent could not do as the service asks. */
  readonly warnings?: readonly string[];
  readonly end?: ContainerEnd;
}

export interface NamespaceOwner {
  readonly service: string;
  readonly container: string;
  readonly process: Handle;
}

export interface ContainerEnd {
  readonly code: number;
  readonly wasOutOfMemory: boolean;
  /** The machine ran out of memory, and not the container. */
  readonly wasMachineFull?: true;
}

/** What an assignment took from its image. Unlike the run file, this survives restarts and power cuts. */
export interface ImageUse {
  readonly image: ImageId;
  /** The id of the image that had its tag at the first start, or an empty string. Absent if an earlier release started it. */
  readonly tagged?: string;
  readonly volumes: VolumeNames;
  /** Replaces SIGTERM. */
  readonly stopSignal?: number;
  readonly healthcheck?: ImageCheck;
}

export const readRun = (path: string): ContainerRun | undefined => readJson(path) as ContainerRun | undefined;

export function writeRun(path: string, run: ContainerRun): void {
  replaceFile(path, `${JSON.stringify(run)}\n`);
}

export const readImageUse = (path: string): ImageUse | undefined => readJson(path) as ImageUse | undefined;

export function writeImageUse(path: string, use: ImageUse): void {
  if (!isDeepStrictEqual(readImageUse(path), use)) writeDurably(path, `${JSON.stringify(use)}\n`);
}

/** Undefined if the file is missing, or was torn by a power cut. */
const readJson = (path: string): unknown => parseJson(readOr(path));

/** Counts the machine's OOM kills since boot, or 0 if the kernel does not. Not every engine reports them: Podman on cgroup v1 does not. */
export const memoryKills = (): number => Number(/^oom_kill (\d+)$/m.exec(readOr('/proc/vmstat'))?.[1] ?? 0);
