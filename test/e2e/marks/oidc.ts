// Logins through an OpenID Connect provider. The client secret and the provider's tokens are marks, which only the provider may get.

import type { OrionClient } from '../../../src/client/index.ts';
import type { OidcFlow } from '../../../src/features/oidc/schema.ts';
import { loginFragment } from '../../../src/model/security/sessions.ts';
import { redirectUri, TestProvider } from '../../oidc/provider.ts';
import { request } from '../http.ts';
import type { Receipt } from './marks.ts';
import type { Scene } from './scene.ts';

const isProvider = ({ who }: Receipt): boolean => who === 'provider';

/** Returns what the browser and the provider have received. One login succeeds, and in the others the provider quotes credentials. */
export async function logInThroughProvider(
  scene: Scene,
  admin: OrionClient,
  { base, ca }: { readonly base: string; readonly ca: string },
): Promise<readonly Receipt[]> {
  const receipts: Receipt[] = [];
  const post = async <T>(path: string, status: number, body?: object, headers = {}): Promise<T> => {
    const security = { authorities: [ca] };
    const response = await request<T>(base + path, {
      method: 'POST',
      body,
      headers,
      security,
      timeoutMs: 60_000,
    });
    const text = JSON.stringify([[...response.headers], response.body]);
    if (response.status !== status) throw new Error(`${path}: ${text}`);
    receipts.push({ who: 'browser', what: `post ${path}`, text });
    return response.body;
  };

  const provider = await TestProvider.start({ secret: scene.mark('oidc', isProvider, ['provider']) });
  try {
    await admin.putSecret('oidc', provider.secret);
    await admin.putSetting('orion-oidc', provider.setting({ groups: { family: 'readonly' } }));
    for (const refused of ['/token', '/me', undefined]) {
      provider.intercept = ({ url, headers: { authorization = '' } }, response) => {
        receipts.push({ who: 'provider', what: String(url), text: authorization });
        if (url !== refused) return false;
        const quote = `${authorization} ${provider.secret}`;
        const headers = {
          'content-type': 'application/json',
          ...(url === '/me' && {
            'www-authenticate': `Bearer error="invalid_token", error_description="${quote}"`,
          }),
        };
        response
          .writeHead(401, headers)
          .end(JSON.stringify({ error: 'invalid_client', error_description: quote }));
        return true;
      };
      const { url, flow } = await post<OidcFlow>('/api/oidc/start', 200, { redirectUri });
      const query = await provider.visit(url, { sub: 'ann', groups: ['family'] });
      const { path } = await post<{ path?: string }>('/api/oidc/finish', refused ? 401 : 200, {
        flow,
        query,
      });
      if (path !== undefined)
        await post('/api/session', 200, undefined, {
          authorization: `Link ${path.slice(1 + loginFragment.length)}`,
        });
    }
  } finally {
    provider.stop();
  }
  for (const [at, token] of provider.tokens.entries()) {
    const isAccessToken = !token.includes('.');
    scene.mark(`token ${at} of the provider`, isProvider, isAccessToken ? ['provider'] : [], token);
  }
  return receipts;
}
