// Where the access log of a service stands in the directory of an agent. The proxy writes it, and the agent keeps it small.

export const accessLogDirectory = 'access';

/** The name of a service is a DNS label, and so a file name. */
export const accessLogOf = (directory: string, service: string): string =>
  `${directory}/${accessLogDirectory}/${service}.log`;
