import * as Context from "effect/Context"

export * from "effect/Context"
export { Service as GenericTag, type ServiceClass as TagClass } from "effect/Context"

export type Tag<Id, Service> = Context.Key<Id, Service>

export const Tag =
  <const Key extends string>(key: Key) => <Self, Service>(): Context.ServiceClass<Self, Key, Service> =>
    Context.Service<Self, Service>()(key)

export const Reference =
  <_Self>() => <Service>(key: string, options: { readonly defaultValue: () => Service }): Context.Reference<Service> =>
    Context.Reference(key, options)
