import * as Effect from "effect/Effect"

export * from "effect/Supervisor"

/** Makes a Supervisor whose `value` lists the fibers that have not ended. */
export const track = Effect.sync(() => {
  const fibers = new Set()
  return {
    onStart: (fiber) => fibers.add(fiber),
    onEnd: (fiber) => fibers.delete(fiber),
    onBlock: () => {},
    onUnblock: () => {},
    value: Effect.sync(() => [...fibers])
  }
})
