// Wires up a peer's security: invitations and joining, certificates and their renewal, and the initial setup.

import { present } from '../../lib/assert.ts';
import { systemClock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { sharedAddressIn } from '../../model/network/shared-address.ts';
import type { Token } from '../../model/objects.ts';
import type { CredentialFile } from '../../platform/pki/credentials.ts';
import { ownAddresses } from '../../platform/pki/own-addresses.ts';
import { verdictOf } from '../../platform/pki/tls.ts';
import type { CallerFacts } from '../api/callers.ts';
import { JoiningPeers } from '../control/joining-peers.ts';
import type { Peer } from '../peer/peer.ts';
import type { Ports } from '../ports.ts';
import { ClusterSecurity } from './cluster-security.ts';
import { Conversion, type ConversionOptions } from './conversion.ts';
import { Enrolment } from './enrolment.ts';
import { FirstProposal } from './first-proposal.ts';
import { Locking } from './locking.ts';
import { PeerRenewal } from './peer-renewal.ts';
import { Registrar } from './registrar.ts';
import { SessionSeal } from './session-seal.ts';
import { AccessTokens } from './tokens.ts';

export interface PeerSecurity {
  readonly security: ClusterSecurity;
  readonly access: CallerFacts;
  readonly registrar: Registrar;
  /** To be started and stopped, as the next two. */
  readonly renewal: PeerRenewal;
  readonly locking: Locking;
  readonly conversion: Conversion;
  /** These work on the leader alone. */
  readonly controllers: readonly [FirstProposal, JoiningPeers];
}

const wallMs = (): number => systemClock.wallMs();

export function createPeerSecurity(options: {
  readonly peer: Peer;
  readonly id: string;
  readonly dataDir: string;
  readonly credentials: CredentialFile;
  /** To the other peers. */
  readonly links: ConversionOptions['links'];
  /** Called when plain text is no longer allowed. */
  readonly onLocked: () => void;
  readonly ports: () => Pick<Ports, 'localCas'>;
  readonly log: Log;
}): PeerSecurity {
  const { peer, id, dataDir, credentials, links, onLocked, log } = options;
  const { view } = peer;
  const security = new ClusterSecurity({ view, credentials, peer: id });
  const propose = peer.proposeAsLeader.bind(peer);
  const { signToken, verifyToken } = tokensOf(security);
  const addresses = (): readonly string[] => ownAddresses(sharedAddressIn(view)?.spec.address);
  const enrolment = new Enrolment({ peer: id, directory: dataDir, view, credentials, addresses, wallMs });
  const locking = new Locking({ peer: id, controlPlane: peer, security, enrolment, wallMs, log });
  const renewal = new PeerRenewal({
    peer: id,
    controlPlane: peer,
    security,
    credentials,
    addresses,
    clock: systemClock,
    log,
  });
  return {
    security,
    access: {
      isLocked: () => security.mode === 'locked',
      verifyToken,
      machineOf: (socket) => {
        const verdict = verdictOf(socket);
        if (verdict?.kind !== 'trusted') return undefined;
        const { role, name } = verdict.identity;
        if (role === 'proxy') return undefined;
        // A removed machine still has its certificate.
        return view.security.credential(role, name)?.key === verdict.key ? { role, name } : undefined;
      },
      sessionSeal: new SessionSeal(() => security.secrets.map(({ keys }) => keys.session)),
      tokenSigner: () => (security.secrets.length === 0 ? undefined : signToken),
    },
    registrar: new Registrar({
      controlPlane: peer,
      security,
      localCas: () => options.ports().localCas(),
      wallMs,
      renewOwn: () => renewal.look(),
    }),
    renewal,
    locking,
    conversion: new Conversion({
      peer: id,
      security,
      enrolment,
      renewal,
      locking,
      leader: () => peer.cluster().leader,
      links,
      onLocked,
      clock: systemClock,
      log,
    }),
    controllers: [
      new FirstProposal({
        view,
        directory: dataDir,
        propose,
        onError: (error) =>
          log({ error: messageOf(error) }, 'failed to record the security settings in the state'),
      }),
      new JoiningPeers({
        view,
        cluster: () => peer.cluster(),
        propose,
        changeMembers: (request, origin) => peer.changeMembers(request, origin),
        nowMs: () => systemClock.monotonicMs(),
        log,
      }),
    ],
  };
}

/** Signs and verifies access tokens with the secrets that this peer can currently decrypt. */
function tokensOf(security: ClusterSecurity): {
  readonly signToken: (token: Token) => Promise<string>;
  readonly verifyToken: CallerFacts['verifyToken'];
} {
  let secrets = security.secrets;
  const tokens = new AccessTokens(() =>
    security.secrets.map(({ keys, generation }) => ({ ...keys.token, generation })),
  );
  return {
    signToken: async ({ metadata: { name, uid }, spec: { role, expiresAt } }) => {
      const expiresMs = expiresAt === undefined ? undefined : Date.parse(expiresAt);
      const text = await tokens.sign({ name, uid, role, expiresMs }, security.signer?.fingerprint);
      return present(text, 'a peer signs with the secret that it has');
    },
    verifyToken: (token) => {
      if (secrets !== security.secrets) tokens.forget();
      ({ secrets } = security);
      return tokens.verify(token);
    },
  };
}
