/**
 * In production, the variables in `(self) => ...` live from a wake to the next sleep. In a check each step gets new ones. So
 * each step runs again with handlers that have seen all earlier steps of their actor, and must do the same.
 */
import * as Effect from "effect/Effect"
import type { Code, Handlers } from "../../../../actor/declare/internal/types.js"
import { actorKey } from "../../../../durable/actors/internal/rows/rowKeys.js"
import { opaque, type Variables } from "../variables/Variables.js"
import type { Address } from "./Task.js"

/** Returns a value that always stands for the present one, also when its members have been taken out. */
const standIn = <A>(present: () => A): A => {
  const value = present()
  if (typeof value === "function") {
    return ((...args: Array<unknown>) => Reflect.apply(present() as never, undefined, args)) as A
  }
  if (Effect.isEffect(value)) return Effect.suspend(() => present() as Effect.Effect<unknown>) as A
  if (typeof value !== "object" || value === null) return value
  return new Proxy(value, { get: (_, name) => following(() => Reflect.get(present() as object, name)) })
}

const following = <A>(present: () => A): A => {
  const value = standIn(present)
  opaque.add(Object(value))
  return value
}

export class ReusedHandlers {
  private readonly known = new Map<string, Code["handlers"]>()

  constructor(private readonly variables: Variables) {}

  of({ id, type }: Address, { handlers }: Code): Code["handlers"] {
    if (typeof handlers !== "function") return handlers
    return this.known.getOrInsertComputed(actorKey(type, id), () => {
      let present: Parameters<typeof handlers>[0]
      let made: Handlers | undefined
      return (self) => {
        present = self
        if (made === undefined) this.variables.add(`a value of ${type}`, made = handlers(following(() => present)))
        return made
      }
    })
  }
}
