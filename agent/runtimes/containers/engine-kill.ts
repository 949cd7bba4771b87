// A command that kills a container through its engine, for the guards of agents that are not root but may use the engine. Its
// arguments are the engine's socket and the container id.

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
