// Build step: stores the text of `orion --help` (src/cli/run.ts). bundle-programs.ts deletes it whenever the code changes.

import { existsSync, writeFileSync } from 'node:fs';
import { builtPath } from '../platform/helper-programs.ts';
import { quickTool, runSync } from '../platform/process/run.ts';

const helpFile = builtPath('bundle/help.txt');
if (!existsSync(helpFile))
  writeFileSync(helpFile, runSync([process.execPath, builtPath('src/main.js'), '--help'], quickTool));
