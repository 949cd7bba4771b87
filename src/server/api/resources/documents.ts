// `GET /api/openapi.json` and `GET /api/docs`: what this API is, for programs and for people. Both are made once.

import type { ApiContext } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import { documentSpec } from '../spec/cluster.ts';
import type { Route } from '../spec/route.ts';

/** The page is only HTML and CSS, and loads no other resources. */
const pagePolicy = "default-src 'none'; style-src 'unsafe-inline'";

interface Documents {
  readonly json: string;
  readonly page: string;
}

/** Their modules and schemas are loaded only here: most peers never need them. */
async function makeDocuments(routes: readonly Route[]): Promise<Documents> {
  const [{ openApiDocument }, { docsPage }] = await Promise.all([
    import('../spec/openapi.ts'),
    import('../spec/docs-page.ts'),
  ]);
  const document = openApiDocument(routes);
  return { json: JSON.stringify(document), page: docsPage(document) };
}

export function documentRoutes(): readonly Handler[] {
  let made: Promise<Documents> | undefined;
  const documents = ({ routeTable }: ApiContext): Promise<Documents> => (made ??= makeDocuments(routeTable));
  return [
    handle(documentSpec.openApi, async ({ context, reply }) => {
      return reply
        .header('content-type', 'application/json; charset=utf-8')
        .send((await documents(context)).json);
    }),

    handle(documentSpec.page, async ({ context, reply }) => {
      return reply
        .header('content-type', 'text/html; charset=utf-8')
        .header('content-security-policy', pagePolicy)
        .send((await documents(context)).page);
    }),
  ];
}
