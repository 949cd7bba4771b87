// `GET /api/openapi.json` and `GET /api/docs`: what this API is, for programs and for people. Both are made once.

import type { FastifyInstance } from 'fastify';
import { queryOf } from '../request.ts';

/** The page is only HTML and CSS, and loads no other resources. */
const pagePolicy = "default-src 'none'; style-src 'unsafe-inline'";

interface Documents {
  readonly json: string;
  readonly page: string;
}

/** Their modules and schemas are loaded only here: most peers never need them. */
async function makeDocuments(): Promise<Documents> {
  const [{ openApiDocument }, { docsPage }] = await Promise.all([
    import('./openapi.ts'),
    import('./docs-page.ts'),
  ]);
  const document = openApiDocument();
  return { json: JSON.stringify(document), page: docsPage(document) };
}

export function documentRoutes(app: FastifyInstance): void {
  let made: Promise<Documents> | undefined;
  const documents = (): Promise<Documents> => (made ??= makeDocuments());

  app.get('/api/openapi.json', async (request, reply) => {
    queryOf(request, []);
    return reply.header('content-type', 'application/json; charset=utf-8').send((await documents()).json);
  });

  app.get('/api/docs', async (request, reply) => {
    queryOf(request, []);
    return reply
      .header('content-type', 'text/html; charset=utf-8')
      .header('content-security-policy', pagePolicy)
      .send((await documents()).page);
  });
}
