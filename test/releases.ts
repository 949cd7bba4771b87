// The capabilities that each release announces, so that a test can play its agent or its leader.

import { announcedCapabilities, capabilitiesHeader } from '../src/model/capabilities.ts';

export type Release = 1 | 2 | 3 | 4 | 5;

const second =
  'tolerant,previousLogs,health,shutdown,isolation,usage,hooks,credentials,secrets,network,sources,runtimes,hardware,tunnels,logQueries,jobs';
const third = `${second},data,images,storedImages,holding,finalFailures,mountRules,apps,volumes,copies,builds,trends,flows,git,outsideChecks,assistant,otel,upgrades,address,components,files,outputs,models,probes`;

/** The value of the header, by feature level. Those of released builds are copied from their sources. */
export const announced: Readonly<Record<Release, string>> = {
  1: '',
  2: second,
  3: third,
  4: `${third},level4`,
  5: announcedCapabilities,
};

export const headersAt = (release: Release): Record<string, string> => ({
  [capabilitiesHeader]: announced[release],
});

/** The names in the row of a node whose agent is of this release. */
export const namesAt = (release: Release): string[] =>
  announced[release].split(',').filter((name) => name !== '');
