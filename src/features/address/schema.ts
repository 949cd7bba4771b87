// The kind Address: the shared address of the cluster, and the node that holds it.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { objectHead } from '../../model/metadata.ts';
import {
  type AddressSpec,
  addressSpecSchema,
  type AddressStatus,
  addressStatusSchema,
} from '../../model/network/address-schema.ts';
import type { Fenced, Preconditions } from '../../model/preconditions.ts';

const addressSchema = z.strictObject({
  ...objectHead('Address', '`name` is always `shared`.'),
  spec: addressSpecSchema.describe('The address, and how machines add it.'),
  status: addressStatusSchema.describe('Where it is, and where it can go.'),
});

export type AddressCommand =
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
  }),
  objects: { Address: addressSchema },
  bodies: { AddressBody: addressSpecSchema },
} satisfies FeatureModel;
