// Runs inside the bundles' copies of zod (slim-packages.ts), and delays the initialization of each schema until its first use. An
// initialized schema takes about 1 kB. Most are never used: they belong to an unused feature, or are a step in a chain of methods.
//
// The first instance of a class is initialized immediately. Each of its own properties then becomes an accessor of the prototype, which
// initializes a later instance. The instance's own properties hide the accessors from then on, so parsing is no slower.

const pendingDefinition = Symbol('pendingDefinition');
const pendingParent = Symbol('pendingParent');

interface Schema {
  [pendingDefinition]?: object | undefined;
  [pendingParent]?: Schema | undefined;
  readonly _zod: { parent?: Schema; traits: ReadonlySet<string> };
}

type Initialize = (schema: Schema, definition: object) => void;

/** Wraps the initializer of one class. */
export function lazily(initialize: Initialize): Initialize {
  /** The names of the base classes, which all instances can share. */
  let traits: ReadonlySet<string> | undefined;
  const finish = (schema: Schema): boolean => {
    const { [pendingDefinition]: definition, [pendingParent]: parent } = schema;
    if (definition === undefined || traits === undefined) return false;
    schema[pendingDefinition] = undefined;
    initialize(schema, definition);
    schema['_zod'].traits = traits;
    if (parent !== undefined) schema['_zod'].parent = parent;
    return true;
  };
  return (schema, definition) => {
    schema[pendingDefinition] = traits === undefined ? undefined : definition;
    schema[pendingParent] = undefined;
    if (traits !== undefined) return;
    initialize(schema, definition);
    traits = schema['_zod'].traits;
    const prototype = Object.getPrototypeOf(schema) as object;
    for (const key of Object.getOwnPropertyNames(schema))
      Object.defineProperty(prototype, key, accessorOf(key, finish));
  };
}

/** `finish` returns false unless the schema was pending. */
function accessorOf(key: string, finish: (schema: Schema) => boolean): PropertyDescriptor {
  return {
    configurable: true,
    get(this: Schema): unknown {
      if (key === 'def') return this[pendingDefinition]; // Methods such as `min` read nothing else.
      return finish(this) ? Reflect.get(this, key) : undefined;
    },
    set(this: Schema, value: unknown): void {
      finish(this);
      Object.defineProperty(this, key, { value, configurable: true, enumerable: true, writable: true });
    },
  };
}

/** A clone inherits the description of its parent. */
export function setParent(schema: Schema, parent: Schema): void {
  if (schema[pendingDefinition] === undefined) schema['_zod'].parent = parent;
  else schema[pendingParent] = parent;
}
