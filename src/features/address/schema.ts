// The kind Address: the shared address of the cluster or a kept address of a node, and the node that holds it.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { objectHead } from '../../model/metadata.ts';
import {
  type AddressSpec,
  addressSpecSchema,
  type AddressStatus,
  addressStatusSchema,
  keptSpecShape,
} from '../../model/network/address-schema.ts';
import type { Fenced, Preconditions } from '../../model/preconditions.ts';

const addressSchema = z.strictObject({
  ...objectHead(
    'Address',
    "`name` is `shared`, the name of a node for its main address, or a node's further address with dashes.",
  ),
  spec: addressSpecSchema.extend(keptSpecShape).describe('The address, and how machines add it.'),
  status: addressStatusSchema.describe('Where it is, and where it can go.'),
});

/** Without `resourceVersion`, the address is new. Without `after`, it is deleted. */
export interface KeptChange {
  readonly name: string;
  readonly resourceVersion: string | undefined;
  readonly after?: Pick<z.infer<typeof addressSchema>, 'spec' | 'status'>;
}

export type AddressCommand =
  /** `address`: the node's main one, unless that is kept already. */
  | { readonly kind: 'address.keep'; readonly node: string; readonly address: string; readonly off: boolean }
  | (Fenced & { readonly kind: 'address.follow'; readonly changes: readonly KeptChange[] })
  | ({ readonly kind: 'address.put'; readonly spec: AddressSpec } & Preconditions)
  | ({ readonly kind: 'address.delete'; readonly name: string } & Preconditions)
  /** `cause`: why the holder changes, for the event. */
  | (Fenced & {
      readonly kind: 'address.report';
      readonly resourceVersion: string;
      readonly status: AddressStatus;
      readonly cause?: string;
    });

export const addressModel = {
  commands: commandSet<AddressCommand>({
    'address.put': true,
    'address.delete': true,
    'address.report': true,
    'address.keep': true,
    'address.follow': true,
  }),
  objects: { Address: addressSchema },
  bodies: {
    AddressBody: addressSpecSchema,
    KeepAddressBody: z.strictObject({
      off: z.boolean().optional().describe('Stop keeping it, and remember that. Absent: false.'),
    }),
  },
} satisfies FeatureModel;
