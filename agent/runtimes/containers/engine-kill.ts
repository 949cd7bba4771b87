// A command that kills a container by its engine, for guards of agents that may use the engine and are not root. Its arguments are the
// socket of the engine and the id of the container.

const source = `
const [socketPath, container] = process.argv.slice(1);
const path = '/containers/' + container + '/kill?signal=SIGKILL';
require('node:http').request({ socketPath, method: 'POST', path }, (response) => response.resume()).on('error', () => {}).end();
`;

export const killerOf = (socket: string, container: string): readonly string[] => [
  process.execPath,
  '-e',
  source,
  socket,
  container,
];
