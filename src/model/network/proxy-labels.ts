// The labels and variables with which a container tells Traefik, caddy-docker-proxy or nginx-proxy how to serve it.

type Texts = Readonly<Record<string, string>>;

const proxyLabel = /^(?:traefik\.|caddy(?:_\d+)?(?:$|[._])|com\.github\.nginx-proxy\.)/i;

/** Those of nginx-proxy and its acme-companion, without the ones that have credentials. */
const proxyVariable =
  /^(?:VIRTUAL_\w+|(?:LETSENCRYPT|ACME)_(?:HOST|EMAIL|KEYSIZE|TEST|SINGLE_DOMAIN_CERTS|CA_URI|CHALLENGE|HTTP_CHALLENGE_LOCATION)|NETWORK_ACCESS|HTTPS_METHOD|HSTS|CERT_NAME|SSL_POLICY|SERVER_TOKENS|ENABLE_HTTP_ON_MISSING_CERT|EXTERNAL_HTTPS?_PORT)$/;

/** Such as `homepage.widget.key`, or the command of a job of Ofelia. */
const credentialLabel = /key|token|pass|pwd|secret|credential|command|environment|header|hook/i;

/** A URL with a user or a query. */
const credentialValue = /:\/\/\S*[@?]/;

const picked = (all: Texts, isWanted: (name: string) => boolean): Texts =>
  Object.fromEntries(Object.entries(all).filter(([name]) => isWanted(name)));

export const hasProxyLabels = (labels: Texts = {}): boolean =>
  Object.keys(labels).some((name) => proxyLabel.test(name)) && labels['traefik.enable'] !== 'false';

/** What other nodes learn of a container. Any label may decide whether a proxy serves it, as with Traefik's constraints. */
export const listingOf = (labels: Texts, variables: Texts): Record<'labels' | 'variables', Texts> => ({
  labels: picked(
    labels,
    (name) =>
      proxyLabel.test(name) ||
      !(
        credentialLabel.test(name) ||
        credentialValue.test(labels[name] ?? '') ||
        name.startsWith('com.docker.compose.')
      ),
  ),
  variables: picked(variables, (name) => proxyVariable.test(name)),
});

/** For a container that no proxy may serve. It inherits the labels of its image, which can only be emptied. */
export const unlistedLabels = (own: Texts = {}, ofImage: Texts = {}): Texts => ({
  ...Object.fromEntries(Object.keys(ofImage).flatMap((name) => (proxyLabel.test(name) ? [[name, '']] : []))),
  ...picked(own, (name) => !proxyLabel.test(name)),
  'traefik.enable': 'false',
});

/** The same for nginx-proxy. `ofImage`: as `NAME=VALUE`. */
export function unlistedVariables(own: Texts, ofImage: readonly string[] = []): Texts {
  const names = [...Object.keys(own), ...ofImage.map((pair) => pair.split('=')[0] ?? '')];
  const hosts = names.filter((name) =>
    /^(?:VIRTUAL_HOST(?:_MULTIPORTS)?|(?:LETSENCRYPT|ACME)_HOST)$/.test(name),
  );
  return { ...own, ...Object.fromEntries(hosts.map((name) => [name, ''])) };
}
