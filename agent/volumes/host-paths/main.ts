// Carries out one request about a converted path (request.ts). It prints the problems of single containers
// as JSON, or else an error.

import { join } from 'node:path';
import { messageOf } from '../../../src/lib/errors.ts';
import { ConvertedPath } from './converted-path.ts';
import { cover, forget, giveBack, openStash, undo } from './covering.ts';
import { copyLateWrites } from './late-writes.ts';
import { stillHolds } from './lease-end.ts';
import type { PathRequest } from './request.ts';
import { Views } from './views.ts';

async function carryOut(request: PathRequest): Promise<readonly string[]> {
  const { agentDirectory, uid, wish, order, containers = [], replicas, lastCopy, expiry } = request;
  let path = ConvertedPath.read(agentDirectory, uid);
  if (path?.record.phase === 'returning') await giveBack(path);
  if (order !== undefined) path = cover(agentDirectory, order, path);
  if (path === undefined) return [];
  if (lastCopy !== undefined && path.record.hasOriginal) {
    const original = join(openStash(path.record), 'original');
    await copyLateWrites(original, join(lastCopy.data, path.record.file ?? ''), lastCopy.sinceMs);
  }
  const views = new Views(path, replicas);
  // After the namespaces are listed: a replica that has started on a new lease must keep its mounts.
  if (expiry !== undefined && !stillHolds(expiry)) return [];
  switch (wish.kind) {
    case 'show':
      views.show(wish.data, wish.isWritable, containers);
      break;
    case 'hide':
    case 'seal':
      views.withdraw(wish.kind === 'seal');
      break;
    case 'forget':
      forget(path);
      break;
    case 'undo':
      views.withdraw(false);
      await undo(path);
      views.releaseParts();
      break;
    case 'return':
      if (path.record.phase !== 'returned') {
        views.withdraw(wish.data !== undefined); // A copy under a writer would be torn.
        await giveBack(path, wish.data, wish.isDeleted);
        views.releaseParts();
      }
      if (wish.isDeleted) path.removeRecord();
  }
  return views.problems;
}

try {
  process.stdout.write(JSON.stringify(await carryOut(JSON.parse(process.argv[2] ?? '') as PathRequest)));
} catch (error) {
  process.stderr.write(messageOf(error));
  process.exitCode = 1;
}
