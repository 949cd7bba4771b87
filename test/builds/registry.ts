// The registry of test/agent/containers/registry.ts, on the loopback of a box.

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { ImageOptions, Registry } from '../agent/containers/registry.ts';
import { projectRoot } from '../e2e/program.ts';
import type { Box } from '../hosts/box.ts';

const module = join(projectRoot, 'dist/test/agent/containers/registry.js');
const script = `const [module, files, json] = process.argv.slice(1);
import(module).then(async ({ Registry }) => {
  const { asksForLogin = false, isRateLimited = false, ...image } = JSON.parse(json);
  const registry = Object.assign(await Registry.open(files, image), { asksForLogin, isRateLimited });
  console.log(registry.address);
});`;

/** Serves the tar file `files` as an image until the box is closed. Returns the address with which its names begin. */
export async function startRegistry(
  box: Box,
  files: string,
  options: ImageOptions & Partial<Pick<Registry, 'asksForLogin' | 'isRateLimited'>> = {},
): Promise<string> {
  const [program, ...args] = [
    ...box.prefix,
    process.execPath,
    '-e',
    script,
    module,
    files,
    JSON.stringify(options),
  ];
  const { stdout } = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  for await (const address of createInterface(stdout)) return address;
  throw new Error('the registry did not start');
}
