// The process of one call that accesses a share (apart.ts).

import { serveHelper } from '../../src/platform/process/serve-helper.ts';
import { createDirectoryHere } from '../mounts/directories.ts';
import { diskProblem, mountProblem, verifiedMounts } from '../mounts/guard.ts';
import { testWrite } from '../volumes/places/disk-errors.ts';
import type { CallName } from './apart.ts';

const calls: Record<CallName, (...args: never[]) => unknown> = {
  createDirectoryHere,
  diskProblem,
  mountProblem,
  testWrite,
  verifiedMounts,
};

await serveHelper(async ({ name, args }: { readonly name: CallName; readonly args: readonly unknown[] }) => {
  // JSON has turned each undefined argument into null.
  const result = await calls[name](...(args.map((one) => one ?? undefined) as never[]));
  return JSON.stringify({ result });
});
