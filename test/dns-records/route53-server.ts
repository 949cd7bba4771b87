import aws4 from 'aws4';
import { nextId, pageSize, removeFrom, type Serve, type StoredRecord } from './provider-server.ts';

const base = '/2013-04-01/hostedzone/Z1/rrset';
const xmlns = 'xmlns="https://route53.amazonaws.com/doc/2013-04-01/"';

const failed = (status: number, code: string, message: string) => ({
  status,
  body: `<?xml version="1.0"?>\n<ErrorResponse ${xmlns}><Error><Type>Sender</Type><Code>${code}</Code><Message>${message}</Message></Error><RequestId>1</RequestId></ErrorResponse>`,
});
const done = (name: string, inner: string) => ({
  status: 200,
  body: `<?xml version="1.0" encoding="UTF-8"?>\n<${name} ${xmlns}>${inner}</${name}>`,
});

const escapedName = (name: string): string => `${name.replace('*', '\\052')}.`;
/** Sets are in the order of their names from the last part on. */
const orderOf = (name: string, type: string): string =>
  `${name.replace(/\.$/, '').replace('\\052', '*').split('.').toReversed().join(' ')}  ${type}`;

function setsIn(records: readonly StoredRecord[]): readonly (readonly StoredRecord[])[] {
  const sets = new Map<string, StoredRecord[]>();
  for (const record of records) {
    const key = orderOf(record.name, record.type);
    sets.set(key, [...(sets.get(key) ?? []), record]);
  }
  return [...sets].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, set]) => set);
}

function rendered(set: readonly StoredRecord[]): string {
  const [{ name, type, ttl } = { name: '', type: '', ttl: 0 }] = set;
  const values = set.map(
    ({ value }) => `<ResourceRecord><Value>${value.replace(/"/g, '&quot;')}</Value></ResourceRecord>`,
  );
  return `<ResourceRecordSet><Name>${escapedName(name)}</Name><Type>${type}</Type><TTL>${ttl}</TTL><ResourceRecords>${values.join('')}</ResourceRecords></ResourceRecordSet>`;
}

const tag = (xml: string, name: string): string =>
  new RegExp(`<${name}>(.*?)</${name}>`, 's').exec(xml)?.[1] ?? '';
const tags = (xml: string, name: string): readonly string[] =>
  [...xml.matchAll(new RegExp(`<${name}>(.*?)</${name}>`, 'gs'))].map(([, inner = '']) => inner);

export const route53: Serve = ({ method, url, headers, body }, records) => {
  const signedNames = /SignedHeaders=([^,]+)/.exec(headers.authorization ?? '')?.[1]?.split(';') ?? [];
  const signed = aws4.sign(
    {
      service: 'route53',
      region: 'us-east-1',
      method,
      path: url.pathname + url.search,
      body,
      headers: Object.fromEntries(signedNames.map((name) => [name, headers[name]])),
    },
    { accessKeyId: 'AKIDTEST', secretAccessKey: 'good' },
  );
  if (signed.headers?.['Authorization'] !== headers.authorization) {
    return failed(403, 'SignatureDoesNotMatch', 'The request signature we calculated does not match');
  }
  if (url.pathname === '/2013-04-01/hostedzonesbyname') {
    const zone = (id: string, name: string, isPrivate: boolean): string =>
      `<HostedZone><Id>/hostedzone/${id}</Id><Name>${name}</Name><Config><PrivateZone>${isPrivate}</PrivateZone></Config></HostedZone>`;
    const zones = [
      zone('Z0', 'example.org.', true),
      zone('Z1', 'example.org.', false),
      zone('Z2', 'example.other.', false),
    ];
    return done(
      'ListHostedZonesByNameResponse',
      `<HostedZones>${zones.join('')}</HostedZones><IsTruncated>false</IsTruncated>`,
    );
  }
  if (url.pathname !== base) return failed(404, 'NoSuchHostedZone', 'No hosted zone found with ID');
  if (method === 'GET') {
    const { name, type: from = '', maxitems = '300' } = Object.fromEntries(url.searchParams);
    const rest = setsIn(records).filter(
      ([first]) => name === undefined || orderOf(first?.name ?? '', first?.type ?? '') >= orderOf(name, from),
    );
    const shown = rest.slice(0, Math.min(Number(maxitems), pageSize));
    const next = rest[shown.length]?.[0];
    const more =
      next === undefined
        ? '<IsTruncated>false</IsTruncated>'
        : `<IsTruncated>true</IsTruncated><NextRecordName>${escapedName(next.name)}</NextRecordName><NextRecordType>${next.type}</NextRecordType>`;
    return done(
      'ListResourceRecordSetsResponse',
      `<ResourceRecordSets>${shown.map(rendered).join('')}</ResourceRecordSets>${more}`,
    );
  }
  const changed = [...records];
  for (const change of tags(body, 'Change')) {
    const name = tag(change, 'Name').replace(/\.$/, '');
    const kind = tag(change, 'Type');
    const ttl = Number(tag(change, 'TTL'));
    const values = tags(change, 'Value').map((value) =>
      value.replace(/&#(\d+);/g, (_, code) => String.fromCharCode(code)),
    );
    const old = changed.filter((record) => record.name === name && record.type === kind);
    const what = `resource record set [name='${name}.', type='${kind}']`;
    if (tag(change, 'Action') === 'CREATE') {
      if (old.length > 0)
        return failed(400, 'InvalidChangeBatch', `[Tried to create ${what} but it already exists]`);
      changed.push(...values.map((value) => ({ id: nextId(), type: kind, name, value, ttl })));
      continue;
    }
    if (old.length === 0)
      return failed(400, 'InvalidChangeBatch', `[Tried to delete ${what} but it was not found]`);
    const isSame =
      old.every((record) => record.ttl === ttl && values.includes(record.value)) &&
      old.length === values.length;
    if (!isSame) {
      return failed(
        400,
        'InvalidChangeBatch',
        `[Tried to delete ${what} but the values provided do not match the current values]`,
      );
    }
    removeFrom(changed, (record) => old.includes(record));
  }
  records.splice(0, records.length, ...changed);
  return done(
    'ChangeResourceRecordSetsResponse',
    '<ChangeInfo><Id>/change/C1</Id><Status>PENDING</Status></ChangeInfo>',
  );
};
