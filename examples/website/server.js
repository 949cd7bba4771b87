// A website of one page, which shows the replica that served it.

import { createServer } from 'node:http';

const { PORT = '8080', ORION_REPLICA_INDEX = '0' } = process.env;

const page = `<!doctype html>
<html lang="en">
  <title>Website</title>
  <h1>It works</h1>
  <p>Replica ${ORION_REPLICA_INDEX} has answered.</p>
</html>
`;

const server = createServer((request, response) => {
  response.writeHead(request.url === '/' ? 200 : 404, { 'content-type': 'text/html; charset=utf-8' });
  response.end(request.url === '/' ? page : '<!doctype html><title>Not found</title>Not found');
});

// Loopback is enough: the nodes reach each other's replicas.
server.listen(Number(PORT), '127.0.0.1');

process.on('SIGTERM', () => {
  server.close(() => process.exit(0));
  server.closeIdleConnections();
});
