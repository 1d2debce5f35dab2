import * as Equal from "effect/Equal"
import * as Hash from "effect/Hash"

/** Makes the instances of a class equal only to themselves. Effect would compare and hash everything that they can reach. */
export const compareByIdentity = (prototype: object): void => {
  Object.assign(prototype, {
    [Equal.symbol](that: unknown): boolean {
      return this === that
    },
    [Hash.symbol](): number {
      return Hash.random(this)
    }
  })
}
