// The files of a container: what this agent and the next ones know of the last start of a replica.

import * as fs from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { ImageId } from '../../../src/model/services/image-pin.ts';
import { replaceFile, writeDurably } from '../../../src/platform/fs/durable-file.ts';
import type { Handle, ImageCheck } from '../runtime.ts';
import type { VolumeNames } from './container-body.ts';

export interface ContainerRun {
  readonly format: 1;
  /** Of the kernel that ran it. */
  readonly boot: string;
  /** Id of its container, from before its start on. */
  readonly container?: string;
  /** See log-copy.ts. */
  readonly logPath?: string;
  readonly process?: Handle;
  /** Processes that the kernel has killed for memory on this machine, before the container was started. */
  readonly memoryKills?: number;
  readonly end?: ContainerEnd;
}

export interface ContainerEnd {
  readonly code: number;
  readonly wasOutOfMemory: boolean;
}

/** What an assignment took from its image. Unlike its run file, this lasts over its starts and over a power cut. */
export interface ImageUse {
  readonly image: ImageId;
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

function readJson(path: string): unknown {
  try {
    return JSON.parse(fs.readFileSync(path, 'utf8'));
  } catch {
    return undefined; // There is none, or the machine lost its power while it was written.
  }
}
