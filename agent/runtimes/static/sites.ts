// Runs a static site as an ordinary process, whose program is main.ts.

import { helperPath } from '../../../src/platform/helper-programs.ts';
import type { Entries } from '../entries.ts';
import type { SiteOptions } from './responses.ts';

const program = helperPath('staticSite');

/** Responses are streamed, so Node needs little memory. */
const nodeOptions = ['--max-semi-space-size=1'];

export const sites: Entries = {
  isInstalled: () => true,
  obstacle: () => undefined,
  command: ({ path: folder, source, static: site }) => {
    const options: SiteOptions = { folder, ...site, version: source?.digest.slice(-16) };
    return [process.execPath, ...nodeOptions, program, JSON.stringify(options)];
  },
};
