// `auth`: requires a user and password from a secret. Fails closed if the secret is missing.

import { refuse } from '../pages.ts';
import type { Middleware } from './middleware.ts';

export const basicAuth: Middleware = ({ auth }, { passwords }) => {
  if (auth === undefined) return undefined;
  return {
    onRequest(exchange, request, next) {
      const isValid = passwords.allows(auth, exchange.header('authorization'));
      if (isValid === true) next(exchange, request);
      else if (isValid === false) {
        const headers = ['WWW-Authenticate', 'Basic realm="orion", charset="UTF-8"'];
        refuse(exchange, { status: 401, text: 'This page needs a user name and a password.', headers });
      } else {
        const text = `The secret ${auth} with this route's passwords is missing. Set it with \`orion secret set ${auth} -f FILE\`.`;
        refuse(exchange, { status: 503, text });
      }
    },
  };
};
