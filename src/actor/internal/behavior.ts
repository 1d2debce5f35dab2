import type { Behavior, Definition } from "./types.js"

/** Returns the behaviour of an actor that the runtime starts for itself. By default it has no messages. */
export const behaviorOf = (name: string, parts: Partial<Definition>): Behavior<never, never, never> => ({
  name,
  messages: [],
  definition: {
    name,
    messages: [],
    initial: () => 0,
    handlers: {},
    stopping: undefined,
    afterBatch: undefined,
    ...parts
  }
})

/** The behaviours of actors with a thread of their own. */
export const threaded = new WeakSet<Definition>()
