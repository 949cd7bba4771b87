// Whether this machine can enforce strict isolation (strict/). It changes nothing, and runs `nft` once for each installed version.

import { statSync } from 'node:fs';
import { release } from 'node:os';
import { findExecutable } from '../../src/platform/process/find-executable.ts';
import { tryRun } from '../../src/platform/process/run.ts';
import { mayConfigureNetwork } from './capabilities.ts';
import { toolOptions } from './tools.ts';

export interface IsolationSupport {
  readonly mayConfigure: boolean;
  readonly areNamesOff: boolean;
  readonly kernel: string;
  /** Undefined: it is not installed. Empty: it reports no version. */
  readonly nft: string | undefined;
  /** Undefined without an engine. */
  readonly isRootless: boolean | undefined;
}

/** What the machine lacks, with a hint. The two versions are the first in which a table can have an owner (strict/held-table.ts). */
export function isolationProblemIn(support: IsolationSupport): string | undefined {
  const { mayConfigure, areNamesOff, kernel, nft, isRootless } = support;
  if (!mayConfigure) return 'its agent is not root with CAP_NET_ADMIN: run it as root';
  if (areNamesOff) return 'its agent has ORION_NAMES=off: remove that variable';
  if (isRootless === true) return 'its container engine is rootless: use one that runs as root';
  if (isBefore(kernel, '5.13')) return `it runs Linux ${kernel}: upgrade to 5.13 or later`;
  if (nft === undefined) return 'nft is missing: install the package nftables';
  return isBefore(nft, '0.9.9')
    ? `it has nft ${nft || 'of an unknown version'}: install 0.9.9 or later`
    : undefined;
}

export async function findIsolationProblem(
  engine: Pick<IsolationSupport, 'isRootless'>,
): Promise<string | undefined> {
  const [mayConfigure, areNamesOff] = [mayConfigureNetwork(), process.env['ORION_NAMES'] === 'off'];
  const nft = mayConfigure && !areNamesOff ? await nftVersion() : undefined;
  return isolationProblemIn({
    mayConfigure,
    areNamesOff,
    kernel: release(),
    nft,
    isRootless: engine.isRootless,
  });
}

const isBefore = (version: string, first: string): boolean =>
  version.localeCompare(first, 'en', { numeric: true }) < 0;

/** By the file of the program, since the agent asks periodically. */
let installed: { readonly file: string; readonly version: string } | undefined;

async function nftVersion(): Promise<string | undefined> {
  const path = findExecutable('nft', toolOptions().env?.['PATH']);
  if (path === undefined) return undefined;
  const file = `${path} ${statSync(path, { throwIfNoEntry: false })?.ctimeMs}`;
  if (installed?.file === file) return installed.version;
  const { stdout, error } = await tryRun([path, '--version'], toolOptions());
  const version = /v(\d[\d.]*)/.exec(stdout)?.[1] ?? '';
  if (error === undefined || error.kind === 'exited') installed = { file, version };
  return installed?.version ?? version;
}
