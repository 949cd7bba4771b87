// Tells this boot of the machine from earlier ones, whose mounts and firewall rules are gone.

import { readlinkSync } from 'node:fs';
import { hash128 } from '../src/lib/hash.ts';
import { bootId } from './runtimes/process/process-table.ts';

/** A container that is used as a machine gets a new network namespace at each of its boots. */
export const bootTag = (): string => hash128(`${bootId} ${readlinkSync('/proc/self/ns/net')}`).slice(0, 8);
