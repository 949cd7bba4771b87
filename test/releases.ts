// The capabilities that released builds announce, copied from their sources, so that a test can play their agent or their leader.

const fourth =
  'tolerant,previousLogs,health,shutdown,isolation,usage,hooks,credentials,secrets,network,sources,runtimes,hardware,tunnels,logQueries,jobs,data,images,storedImages,holding,finalFailures,mountRules,apps,volumes,copies,builds,trends,flows,git,outsideChecks,assistant,otel,upgrades,address,components,files,outputs,models,probes,level4';

export const announcedBy = { '0.1.0': '', '0.4.0': fourth, '0.5.0': `${fourth},level5` } as const;
