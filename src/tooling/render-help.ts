// Build step: stores the text of `orion --help` (src/cli/built-help.ts). bundle-programs.ts deletes it whenever the code changes.

import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { builtPath } from '../platform/helper-programs.ts';

const helpFile = builtPath('bundle/help.txt');
if (!existsSync(helpFile))
  writeFileSync(helpFile, execFileSync(process.execPath, [builtPath('src/main.js'), '--help']));
