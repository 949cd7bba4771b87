// Keeps device files out of data that another program has unpacked as root. They would give processes the
// disks of the node.

import { bulkTool, run } from '../../src/platform/process/run.ts';

/** No service may be able to reach `directory`. */
export async function removeDeviceFiles(directory: string): Promise<void> {
  if (process.getuid?.() !== 0) return;
  await run(['find', directory, '(', '-type', 'b', '-o', '-type', 'c', ')', '-delete'], bulkTool);
}
