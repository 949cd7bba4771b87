// How an agent runs a static site: as a process like any other, whose program is main.ts.

import { helperPath } from '../../../src/platform/helper-programs.ts';
import type { Entries } from '../entries.ts';
import type { SiteOptions } from './responses.ts';

const program = helperPath('staticSite');

/** Of Node: answers are streams, so that it never needs much memory. */
const nodeOptions = ['--max-semi-space-size=1'];

export const sites: Entries = {
  isInstalled: () => true,
  obstacle: () => undefined,
  command: ({ path: folder, source, static: site }) => {
    const options: SiteOptions = { folder, ...site, version: source?.digest.slice(-16) };
    return [process.execPath, ...nodeOptions, program, JSON.stringify(options)];
  },
};
