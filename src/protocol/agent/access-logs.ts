// The location of a service's access log in the agent's directory. The proxy writes it, and the agent limits its size.

export const accessLogDirectory = 'access';

/** The name of a service is a DNS label, and so a file name. */
export const accessLogOf = (directory: string, service: string): string =>
  `${directory}/${accessLogDirectory}/${service}.log`;
