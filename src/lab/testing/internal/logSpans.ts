/** Tells a read of the clock by `Effect.withLogSpan` from one of the user. */
import * as Fiber from "effect/Fiber"

/** `withLogSpan` reads the clock as users do, so only the code that gets the result can tell. */
export const isForLogSpan = (): boolean => {
  const stack: ReadonlyArray<{ readonly payload?: unknown }> = Reflect.get(Fiber.getCurrent() ?? {}, "_stack") ?? []
  const next = stack.at(-1)?.payload
  return typeof next === "function" && String(next).includes("internal.updateService(effect, CurrentLogSpans")
}
