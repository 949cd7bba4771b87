// Removes the tree at its argument, and prints the mount points that it has left, as JSON (remove-tree.ts).

import { messageOf } from '../../lib/errors.ts';
import { removeTreeSync } from './remove-tree.ts';

try {
  for (const path of process.argv.slice(2)) process.stdout.write(JSON.stringify(removeTreeSync(path)));
} catch (error) {
  process.stderr.write(messageOf(error));
  process.exitCode = 1;
}
