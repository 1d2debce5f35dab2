import type * as Fiber from "effect/Fiber"

/** Makes a Supervisor of Effect that keeps the fibers which have not ended. */
export const tracker = () => {
  const fibers = new Set<Fiber.Fiber<unknown, unknown>>()
  return {
    fibers,
    onStart: (fiber) => fibers.add(fiber),
    onEnd: (fiber) => fibers.delete(fiber),
    onBlock: () => {},
    onUnblock: () => {}
  }
}
