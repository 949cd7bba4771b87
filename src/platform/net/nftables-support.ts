// Whether the kernel and `nft` of this machine suffice for strict isolation, for agents and the installer.

import { statSync } from 'node:fs';
import { release } from 'node:os';
import { findExecutable } from '../process/find-executable.ts';
import { quickTool, tryRun } from '../process/run.ts';

export interface NftablesSupport {
  readonly kernel: string;
  /** Undefined: it is not installed. Empty: it reports no version. */
  readonly nft: string | undefined;
}

/** With a hint. The two versions are the first in which a table can have an owner (agent/network/strict/held-table.ts). */
export function nftablesProblemIn({ kernel, nft }: NftablesSupport): string | undefined {
  if (isBefore(kernel, '5.13')) return `it runs Linux ${kernel}: upgrade to 5.13 or later`;
  if (nft === undefined) return 'nft is missing: install the package nftables';
  return isBefore(nft, '0.9.9')
    ? `it has nft ${nft || 'of an unknown version'}: install 0.9.9 or later`
    : undefined;
}

/** Runs `nft` once for each installed version. */
export const findNftables = async (): Promise<NftablesSupport> => ({
  kernel: release(),
  nft: await nftVersion(),
});

const isBefore = (version: string, first: string): boolean =>
  version.localeCompare(first, 'en', { numeric: true }) < 0;

/** By the file of the program, since the agent asks periodically. */
let installed: { readonly file: string; readonly version: string } | undefined;

async function nftVersion(): Promise<string | undefined> {
  const path = findExecutable('nft', `${process.env['PATH'] ?? '/usr/bin:/bin'}:/usr/sbin:/sbin`);
  if (path === undefined) return undefined;
  const file = `${path} ${statSync(path, { throwIfNoEntry: false })?.ctimeMs}`;
  if (installed?.file === file) return installed.version;
  const { stdout, error } = await tryRun([path, '--version'], quickTool);
  const version = /v(\d[\d.]*)/.exec(stdout)?.[1] ?? '';
  if (error === undefined || error.kind === 'exited') installed = { file, version };
  return installed?.version ?? version;
}
