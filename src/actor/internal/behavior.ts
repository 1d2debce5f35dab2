import type { Behavior, Definition } from "./types.js"

/** Returns the behaviour of an actor that the runtime starts for itself. By default it has no messages. */
export const behaviorOf = (name: string, parts: Partial<Definition>): Behavior<never, never, never> => ({
  name,
  messages: [],
  definition: {
    name,
    isInternal: true,
    messages: [],
    initial: () => 0,
    handlers: {},
    stopping: undefined,
    afterBatch: undefined,
    ...parts
  }
})

/** Marks a behaviour as one that a service of Synod runs for itself. */
export const asInternal = <M, E, R>(behavior: Behavior<M, E, R>): Behavior<M, E, R> => ({
  ...behavior,
  definition: { ...behavior.definition, isInternal: true }
})

/** The behaviours of actors with a thread of their own. */
export const threaded = new WeakSet<Definition>()
